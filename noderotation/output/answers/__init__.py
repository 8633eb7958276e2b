"""The short answers of ``noderotation plan``, with one module for each question."""
