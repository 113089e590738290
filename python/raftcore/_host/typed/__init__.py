"""The parts of `raftcore.codecs.MsgspecCodec`. Only that module imports them: they need msgspec."""
