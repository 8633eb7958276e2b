"""Answers three questions: may this Pod move, may a rotation start, and may this write be sent."""
