"""Turns a simulation into a plan: each NodePool's rotations, its problems, and the changes that fix them."""
