"""Makes the changes of ``noderotation suggest --apply``, and those of ``sweep --unblock-drift``."""
