"""This package formats the result of ``noderotation suggest`` as YAML and as JSON."""
