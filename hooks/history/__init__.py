"""The durable history of nodes: what a RotationRecord and a NodeInventory contain, and how they are derived.

This package is pure, like :mod:`hooks.rotation`. The rotation never imports it, so no decision can depend
on a record. :mod:`hooks.sync.history` writes the objects, and :mod:`hooks.protocol.history` parses them.
"""
