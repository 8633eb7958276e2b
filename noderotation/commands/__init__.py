"""This package contains the subcommands of ``noderotation``.

The commands are thin: each one parses its flags, calls the lower layers and prints the result.
"""
