"""The Python code of the core: storage, snapshot files, and helpers of `raftcore.aio.Node`."""
