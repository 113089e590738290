"""A `RawNode` for each of 100 groups in one folder. One sync serves the Readies of all groups."""

import raftcore

with raftcore.StorageFolder("groups") as folder:
    nodes = []
    for group in range(1, 101):
        storage = folder.create_group(group)
        node = raftcore.RawNode(raftcore.Config(id=1), storage)
        node.bootstrap([raftcore.Peer(1)])
        nodes.append((node, storage))
    while readies := [(node, storage, ready) for node, storage in nodes if (ready := node.ready())]:
        for _, storage, ready in readies:
            assert ready.snapshot is None  # Only a leader that compacts its log sends one.
            storage.write(ready)
        folder.sync()
        for node, _, ready in readies:
            # A real application would send `ready.outgoing_after_sync` and apply the payloads here.
            for entry in ready.committed:
                if entry.conf_change() is not None:
                    node.apply_conf_change(entry)
            node.advance(ready)
            if node.soft_state().role is raftcore.Role.FOLLOWER:
                node.campaign()  # A real application ticks its nodes instead.
    assert folder.groups() == list(range(1, 101))
    assert folder.metrics()["syncs"] < 10
    assert all(node.soft_state().leader == 1 for node, _ in nodes)
