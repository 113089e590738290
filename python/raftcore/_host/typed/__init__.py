"""Typed values: the `Codec` interface, and the implementation of `raftcore.codecs.MsgspecCodec`.
Only `codec`, `compare` and `parts` may be used without msgspec."""
