"""Decides how far a NodePool's new image is trusted, and what happens when it fails.

An image and a template together make a *revision*. A changed revision has no trust, because a Ready node
shows nothing about the Pods that will run on it. Only Pods are evidence.

A revision earns trust in two stages:

1. The first rotation onto it is a canary, and no other node is drained meanwhile. :mod:`.verify` waits until
   the moved workloads have recovered and have soaked. The revision is then *proven*, and lanes may run.
2. With ``drift.soak``, it reaches only a tenth of the nodes until it has met the load of a day.

Two questions decide whether it loses that trust:

1. A move asks whether its Pods go back. :mod:`.returns` keeps that record, which delays the next attempt.
2. :mod:`.trial` asks whether the new nodes are faulty, whoever has launched them. :mod:`.setbacks` stores its
   verdict. :mod:`.halt` stops the NodePool's rotations, and chooses the nodes that must take no more Pods.
   :mod:`.halt_handover` passes the halt on if those nodes are in another NodePool.

When the user changes the image again, the faulty nodes become Drifted, and :mod:`hooks.rotation.healing`
replaces their dead Pods. The change alone does not end the halt.

The modules here store what they have found. :mod:`hooks.rotation.health` reads the evidence,
:mod:`hooks.rotation.model.blame` weighs it, and :mod:`hooks.rotation.checks.may_start` acts on the records.
"""
