"""Tests that a close does not wait for the digest of a state machine in Python."""

import itertools
import threading
import time

import pytest
from conftest import Jobs, free_addresses

import raftcore as raft


class Endless(Jobs):
    """Its state has no end, until the test is over."""

    def __init__(self):
        super().__init__()
        self.began, self.may_end = threading.Event(), threading.Event()

    def items(self):
        self.began.set()
        for number in itertools.takewhile(lambda _: not self.may_end.is_set(), itertools.count()):
            time.sleep(0.001)
            yield number


class WithSave(Endless):
    def save(self):
        items = self.items

        class Lazy(list):
            def __iter__(self):
                return items()

        return Lazy()


class WithSaveTo(Endless):
    def save_to(self, file):
        for _ in self.items():
            file.write(bytes(100_000))

    def restore_from(self, file):
        raise NotImplementedError


@pytest.mark.parametrize("kind", [WithSave, WithSaveTo])
def test_close_abandons_a_check_without_an_error(tmp_path, caplog, kind):
    options = {"members": free_addresses(2), "verify_interval": 60}
    machine = kind()
    try:
        with (
            raft.Host(tmp_path / "1", id=1, **options) as first,
            raft.Host(tmp_path / "2", id=2, **options) as second,
        ):
            first.group(Jobs())
            second.group(machine)
            assert machine.began.wait(120)
    finally:
        machine.may_end.set()
    assert "could not be computed" not in caplog.text and "failed" not in caplog.text
