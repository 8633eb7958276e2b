"""This package formats the results of the commands as text, Markdown, JSON, CSV and YAML."""
