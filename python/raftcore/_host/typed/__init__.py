"""Support for values of the application's own types: the `Codec` interface, and the implementation
of `MsgspecCodec`.

`exact` is the form that decides. `released` has what only earlier releases read or wrote. The
modules `codec`, `compare` and `parts` work without msgspec.
"""
