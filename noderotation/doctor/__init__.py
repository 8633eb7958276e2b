"""The checks of ``noderotation doctor``, which verify an installation without changing the cluster.

:mod:`noderotation.doctor.checks` lists the groups of checks, and each group has its own module. The checks
reach the cluster only through :class:`hooks.cluster.dry_run.DryRunClient`, which cannot write.
"""
