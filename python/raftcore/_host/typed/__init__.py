"""Support for values of the application's own types: the `Codec` interface, and the implementation
of `MsgspecCodec`.

`exact` is the form that decides. `released` has the form without types, which is stored beside it
or alone. The modules `codec`, `compare` and `parts` work without msgspec.
"""
