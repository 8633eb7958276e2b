"""Decides how far a NodePool's new image is trusted, and what happens when it fails.

An image and a template together make a *revision*. A changed revision has no trust, because a Ready node
shows nothing about the Pods that will run on it. Only Pods are evidence.

A revision earns trust in three stages:

1. The first rotation onto it is a canary, and no other node is drained meanwhile. :mod:`.verify` waits until
   the moved workloads have recovered and have soaked. The revision is then *proven*, and lanes may run.
2. With ``drift.soak``, it reaches only a tenth of the nodes until it has met the load of a day.
3. While it is rolled out, :mod:`.watch` keeps examining the moved Pods, because a fault can show late.
   :mod:`.launched_nodes` does the same for the nodes that Karpenter has launched for a scale-up.

A revision loses trust when Pods fail on its nodes, and work elsewhere:

1. A move whose Pods fail goes back. :mod:`.returns` keeps that record, which delays the next attempt.
2. :mod:`.setbacks` blames a lone failure on its workload, and counts the others against the revision.
3. At the policy's limit, :mod:`.halt` stops the NodePool's rotations, and :mod:`.faulty_nodes` chooses the
   nodes that must take no more Pods. :mod:`.halt_handover` does so if those are in another NodePool.

When the user changes the image again, the faulty nodes become Drifted. :mod:`.repair` then evicts their dead
Pods, as Karpenter's drift would have. The halt ends when Pods work on new nodes, or on ``resume``. The
change of the image alone does not end it.

The modules here store what they have found. :mod:`hooks.rotation.health` reads the evidence,
:mod:`hooks.rotation.model.blame` weighs it, and :mod:`hooks.rotation.checks.may_start` acts on the records.
"""
