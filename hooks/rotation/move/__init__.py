"""The rules by which the MoveFirst strategy moves a node's Pods, and sends them back if one fails.

``docs/development/design.md#the-move`` explains the rules. :mod:`hooks.rotation.steps.move` applies them.
"""
