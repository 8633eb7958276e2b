"""This package computes which nodes of a cluster will be rotated, and explains the rotations of the past.

The package is pure: it takes parsed objects and a time, and uses no clock, file, network or terminal.
:mod:`noderotation` reads the input and prints the results. The servers do not import this package.
"""
