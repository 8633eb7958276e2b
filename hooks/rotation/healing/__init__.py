"""Heals the workloads whose Pods are dead on Drifted nodes. Start with :mod:`.rules`.

:mod:`.review` stores each decision in the NodePool's ``repair`` annotation before it acts, and
:mod:`.outcomes` finds out whether the replacements have worked.
"""
