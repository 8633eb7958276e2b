"""Write RotationPolicies for a cluster, and test them with the forecast (``noderotation suggest``)."""
