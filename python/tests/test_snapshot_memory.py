"""Tests how many copies of a large state a snapshot, a restore and a digest need in memory."""

import array
import io
import subprocess
import sys

import pytest

import raftcore as raft
from raftcore._host.native import _decode

PROGRAM = """
import dataclasses, re, raftcore as raft
from raftcore.codecs import MsgspecCodec

SIZE = 40 << 20

def texts():
    return {key: f"{key:016}" * 256 for key in range(SIZE // 4096)}

def resident(field):
    return int(re.search(field + r":\\s*(\\d+) kB", open("/proc/self/status").read())[1]) * 1024

def measure(action):
    with open("/proc/self/clear_refs", "w") as file:
        file.write("5")  # Resets the peak.
    before = resident("VmRSS")
    action()
    print((resident("VmHWM") - before) / SIZE)

class Saving(raft.StateMachine):
    def __init__(self, state): self.state = state
    def apply(self, command, at): pass
    def save(self): return self.state
    def restore(self, state): self.state = state

class Writing(Saving):
    def save_to(self, file): file.write(self.state)
    def restore_from(self, file): self.state = file.read()

class Freezing(Writing):
    def freeze(self): return self.save_to
    freeze_digest = freeze

@dataclasses.dataclass
class Text:
    text: str

class Typed(Saving, codec=MsgspecCodec(Text)):
    pass

def host():
    return raft.Host("log", id=1, members={1: "127.0.0.1:0"}, timeout=300)

def call(name, machine, measure=measure):
    with host() as opened:
        group = opened.group(machine)
        group.propose(None)
        measure(getattr(group, name))

def restart(kind):
    call("snapshot", kind(b"x" * SIZE), measure=lambda action: action())
    with host() as opened:
        measure(lambda: opened.group(kind(None)).barrier())

def core(reads):
    buffer = bytearray(b"x") * SIZE
    with raft.DurableStorage("log", voters=[1]) as storage:
        with storage.write_snapshot(1, term=1, conf_state=raft.ConfState(voters=[1])) as file:
            file.write(buffer) if reads else measure(lambda: file.write(buffer))
        if reads:
            measure(lambda: storage.open_snapshot(file.snapshot).readinto(buffer))
"""


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize(
    ("action", "copies"),
    [
        ("call('snapshot', Saving(texts()))", 1),
        ("call('snapshot', Saving((1, (texts(), 2))))", 1),
        ("call('snapshot', Typed([Text(it) for it in texts().values()]))", 1),
        ("call('snapshot', Saving(b'x' * SIZE))", 0),
        ("call('snapshot', Writing(bytearray(b'x') * SIZE))", 0),
        ("call('snapshot', Freezing(b'x' * SIZE))", 0),
        ("call('verify', Saving(texts()))", 1),
        ("call('verify', Writing(b'x' * SIZE))", 0),
        ("call('verify', Freezing(b'x' * SIZE))", 0),
        ("restart(Saving)", 1),
        ("restart(Writing)", 1),
        ("core(reads=False)", 0),
        ("core(reads=True)", 0),
    ],
)
def test_a_large_state_is_copied_at_most_once(tmp_path, action, copies):
    command = [sys.executable, "-c", PROGRAM + action]
    assert float(subprocess.check_output(command, cwd=tmp_path, timeout=600)) < copies + 0.5


NUMBERS = array.array("I", range(200_001))


@pytest.mark.parametrize(
    "buffer",
    [NUMBERS, memoryview(NUMBERS)[::2], memoryview(NUMBERS).cast("B").cast("I", (3, 66_667)), b""],
    ids=["numbers", "strided", "matrix", "empty"],
)
def test_a_buffer_of_any_shape_is_stored_whole(tmp_path, buffer):
    with raft.DurableStorage(tmp_path, voters=[1]) as storage:
        with storage.write_snapshot(1, term=1, conf_state=raft.ConfState(voters=[1])) as file:
            assert file.write(buffer) == len(bytes(buffer))
        with storage.open_snapshot(file.snapshot) as stored:
            assert stored.read() == bytes(buffer)


def test_a_programs_wrapper_gets_the_default_snapshot_in_one_write():
    """A wrapper may encrypt each write as a message of its own."""
    state, writes = [f"{it:0999}" for it in range(3000)], []

    class Saving(raft.StateMachine):
        def save(self):
            return state

    class Wrapper(io.RawIOBase):
        write = writes.append

    Saving().save_to(Wrapper())
    assert [(type(it), _decode(it)) for it in writes] == [(bytes, state)]
