"""This package answers questions about the past from RotationRecords and NodeInventories.

``noderotation history`` lists the records, and ``noderotation report`` compares the age of every node with a
limit. :mod:`noderotation.forecast.history.archive` is the input of both commands.
"""
