"""The values that every other part of the rotation core uses: objects, decisions, writes and reasons."""
