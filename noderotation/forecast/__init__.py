"""This package computes which nodes of a cluster will be rotated, and explains the rotations of the past.

The package is pure: it takes parsed objects and a time, and uses no clock, file, network or terminal.
The commands read the input and print the results. The servers do not import this package.
"""
