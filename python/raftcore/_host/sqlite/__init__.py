"""The parts of `raftcore.sqlite.Database`."""
