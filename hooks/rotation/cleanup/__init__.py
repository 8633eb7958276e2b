"""The removal of what a rotation left behind: orphaned markers and unused nodes."""
