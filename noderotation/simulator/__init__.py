"""A simulated cluster that the true hook servers run on, and a judge of what happens there.

Production never imports this package; the demo and the tests do. A run goes like this:

``cluster``     Kubernetes, Karpenter and Metacontroller in memory, on a virtual clock. Of the hooks it
                knows the names only, so that it can't prove our belief with itself.
``in_process``  connects the applications of :mod:`hooks` to that cluster.
``recording``   the history of the cluster's objects, in the form in which the verdict reads it.
``verdict``     judges such a history, of this cluster or of a real one, and imports nothing else of ours.
``demo``        ``noderotation demo``: all of this before an onlooker's eyes.
"""
