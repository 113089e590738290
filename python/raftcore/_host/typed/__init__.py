"""Support for values of the application's own types: the `Codec` interface, and the implementation
of `MsgspecCodec`.

The modules `codec`, `compare` and `parts` work without msgspec.
"""
