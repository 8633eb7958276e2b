"""The demo rotates a NodePool on the embedded cluster, and compares the result with Karpenter alone.

``run`` plays a night and a bad image on the cluster that ``shop`` builds.
``progress`` follows the changes, and ``view`` shows them. ``baseline`` runs the same cluster without
noderotation, ``comparison`` measures both runs, and ``reportview`` prints the closing ``report``.
"""
