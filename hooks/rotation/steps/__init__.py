"""The steps of a rotation. Each step is a function that returns the decision of one sync."""
