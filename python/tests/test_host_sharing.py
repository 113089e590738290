"""Tests of a state that refers to the same container more than once. Snapshots must preserve that
sharing."""

import copy
import threading

import pytest
from conftest import free_addresses

import raftcore as raft


class Jobs(raft.ReplicatedObject):
    """A state machine that refers to each job from two containers."""

    def __init__(self):
        self.by_name, self.queue = {}, []

    @raft.replicated
    def add(self, name):
        self.by_name[name] = job = {"done": False}
        self.queue.append(job)

    @raft.replicated
    def finish(self, name):
        self.by_name[name]["done"] = True


class FrozenJobs(Jobs):
    """A state machine that writes its snapshot in the background from a copy of itself, through
    `freeze`."""

    def freeze(self):
        frozen = Jobs()
        frozen.restore(copy.deepcopy(self.save()))
        return frozen.save_to


@pytest.mark.parametrize("kind", [Jobs, FrozenJobs])
def test_a_shared_container_stays_shared_on_a_member_restored_from_a_snapshot(tmp_path, kind):
    members, events = free_addresses(2), []

    def start(id, **options):
        options |= {"election_timeout": 0.5, "timeout": 30, "snapshot_entries": 5}
        return raft.Host(tmp_path / str(id), id=id, members=members, **options)

    with start(1) as first:
        one = first.group(jobs := kind())
        with start(2, on_event=events.append) as second:
            second.group(kind())
            while sum(event.kind == "snapshot" for event in events) < 5:
                assert len(jobs.queue) < 5000
                jobs.add(len(jobs.queue))
        with start(2) as second:
            two = second.group(kind())
            two.read(lambda jobs: None)
            jobs.finish(0)
            for group in (one, two):
                assert group.read(lambda jobs: jobs.queue[0]) == {"done": True}


@pytest.mark.parametrize("entries", [1, 2])
def test_first_snapshot_preserves_two_references_to_one_container(tmp_path, entries):
    def start(**options):
        return raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=30, **options)

    made = threading.Event()

    def on_event(event):
        if event.kind == "snapshot":
            made.set()

    jobs = Jobs()
    jobs.by_name["all"] = jobs.queue
    with start(snapshot_entries=entries, on_event=on_event) as host:
        host.group(jobs)
        assert made.wait(60)
    with start() as host:
        assert host.group(Jobs()).read(lambda jobs: jobs.by_name["all"] is jobs.queue)
