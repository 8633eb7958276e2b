"""Judges what happened in a cluster, using only the recorded history of the cluster's objects.

The package is independent of the code that it judges. It imports nothing from ``hooks``, and defines its own
copies of the few names that it reads. ``checks`` lists the checks, and ``history`` defines their input.
"""
