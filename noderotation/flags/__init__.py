"""This package defines the flags that several commands share, and converts their values."""
