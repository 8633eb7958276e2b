"""This package renders a rotation forecast as HTML or SVG, and serves the HTML page on localhost."""
