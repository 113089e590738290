"""Tests of the encoding of built-in Python values: containers referenced twice, MessagePack from
other libraries, and compatibility with format version 1."""

import io
import sys

import pytest
from conftest import Jobs
from hypothesis import given, settings
from hypothesis import strategies as st

import raftcore as raft
from raftcore._host.native import _decode, _encode, _encode_state

MARK = b"\xc1py1"


def restored(state):
    return _decode(_encode_state(state))


@pytest.mark.parametrize("shared", [[], [1], {"done": False}, {1, (2, 3)}])
def test_a_shared_container_stays_shared_after_decoding(shared):
    state = {"before": [[], {}, set()], "a": shared, "b": (0, shared), "equal": shared.copy()}
    back = restored(state)
    assert back == state
    assert back["a"] is back["b"][1]
    assert back["a"] is not back["equal"]


def test_a_state_that_contains_itself_round_trips():
    root = {"children": []}
    root["children"].append(({"parent": root},))
    back = restored(root)
    assert back["children"][0][0]["parent"] is back


@settings(deadline=None, max_examples=50)
@given(st.lists(st.lists(st.integers(0, 7), max_size=4), min_size=8, max_size=8))
def test_any_graph_of_lists_round_trips(edges):
    nodes = [[] for _ in edges]
    for node, targets in zip(nodes, edges, strict=True):
        node.extend(nodes[target] for target in targets)
    back = restored(nodes)
    numbers = {id(node): number for number, node in enumerate(back)}
    assert [[numbers[id(target)] for target in node] for node in back] == edges


def test_a_shared_container_stays_shared_after_saving_and_restoring_the_state():
    saved, other, file = Jobs(), Jobs(), io.BytesIO()
    saved.jobs = [{}] * 2
    saved.save_to(file)
    other.restore_from(io.BytesIO(file.getvalue()))
    assert other.jobs[0] is other.jobs[1]


def test_only_a_snapshot_may_encode_a_repeated_list_as_a_reference():
    data = MARK + b"\x92\x90\xc7\x01\x05\x01"
    assert _encode_state([[]] * 2) == data
    with pytest.raises(raft.DecodeError, match="reference"):
        _decode(data, 2)


@pytest.mark.parametrize(
    "data", ["c7010500", "91c7010501", "91c70005", "91c70105ff", "91c702050000", "81c701050001"]
)
def test_an_invalid_back_reference_is_refused(data):
    with pytest.raises(raft.DecodeError):
        _decode(MARK + bytes.fromhex(data))


@pytest.mark.parametrize("size", [0, 1, 2, 4, 8, 16, 255, 256])
def test_the_encoding_is_readable_by_hosts_of_format_version_1(size):
    value = [(1,) * size, set(range(size)), 1 << 8 * size, 2**63, 200, -200, 1.5]
    assert _decode(_encode(value), 1) == value


@pytest.mark.parametrize(
    ("size", "header"),
    [(0, "c700"), (255, "c7ff"), (256, "c80100"), (65535, "c8ffff"), (65536, "c900010000")],
)
def test_a_tuple_has_the_shortest_header_before_its_items(size, header):
    expected = MARK + bytes.fromhex(f"9207{header}01") + b"\x02" * size
    assert _encode_state([7, (2,) * size]) == expected


def test_data_from_hosts_of_format_version_1_is_decoded():
    data = "95d100c8c709040000000000000080" "00c702010102c7010203c7010304"  # fmt: skip
    assert _decode(MARK + bytes.fromhex(data)) == [200, 2**63, (1, 2), {3}, frozenset({4})]


@pytest.mark.parametrize(
    ("data", "value"),
    [
        ("d40101", (1,)),
        ("d5010102", (1, 2)),
        ("d60201020304", {1, 2, 3, 4}),
        ("d701" + "01" * 8, (1,) * 8),
        ("d801" + "01" * 16, (1,) * 16),
        ("819201910203", {(1, (2,)): 3}),
        ("d6ff00000002", 2.0),
        ("d7ff7735940000000002", 2.5),
        ("c70cff1dcd6500fffffffffffffffe", -1.5),
    ],
)
def test_decoding_alternative_messagepack_encodings_requires_format_version_2(data, value):
    data = MARK + bytes.fromhex(data)
    assert _decode(data) == _decode(data, 2) == value
    with pytest.raises(raft.DecodeError, match="format version 1"):
        _decode(data, 1)


def test_an_integer_of_64_bits_is_standard_messagepack():
    assert _encode(2**64 - 1) == MARK + b"\xcf" + b"\xff" * 8


@pytest.mark.skipif(sys.platform != "linux" or sys.maxsize < 2**32, reason="may allocate 4 GiB")
def test_a_length_of_4_gib_is_refused():
    # The memory of this buffer is never touched, so it is never really allocated.
    with pytest.raises(ValueError, match=r"the limit is 2\*\*32 - 1"):
        _encode([bytes(2**32)])
