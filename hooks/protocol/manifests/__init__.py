"""Explains what is wrong with a manifest that a user has written, and what to write instead.

The rest of :mod:`hooks.protocol` parses objects that programs have written, where a short error is enough.

:mod:`.errors` turns a failed validation into messages, with advice from :mod:`.unknown_fields` and
:mod:`.suggestions`. :mod:`.nodepool_file` validates a NodePool that no API server has checked yet.
"""
