"""The Python code of the host. It does not import `_core`."""
