"""The Python part of the host. This package does not import the package `_core`."""
