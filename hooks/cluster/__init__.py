"""Calls to the Kubernetes API server. No other package uses the Kubernetes client library.

The main modules are:

* :mod:`hooks.cluster.errors` defines the exceptions that a call can raise.
* :mod:`hooks.cluster.connection` sends the requests.
* :mod:`hooks.cluster.verbs` lists the calls that the hook server may make for a rotation.
* :mod:`hooks.cluster.apply` sends the patches, deletes and Events that the rotation logic asks for.
* :mod:`hooks.cluster.sweep` and :mod:`hooks.cluster.admin` serve the CLI commands, which run
  with the permissions of the user.
"""
