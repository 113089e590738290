"""The values that the option `preferred_leaders` takes. tests/host/languages shows its effect."""

import asyncio

import pytest

import raftcore as raft
from raftcore import aio

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}}
NOT_IDS = "^argument 'preferred_leaders' must be an iterable of host ids, .*, not "
NOT_AN_ID = "^each item of argument 'preferred_leaders' must be an int.*, not "


async def enter(host):
    async with host:
        pass


@pytest.fixture(params=["blocking", "asyncio"])
def open_with(request, tmp_path):
    def open_and_close(ids):
        if request.param == "blocking":
            raft.Host(tmp_path, preferred_leaders=ids, **ALONE).close()
        else:
            asyncio.run(enter(aio.Host(tmp_path, preferred_leaders=ids, **ALONE)))

    return open_and_close


@pytest.mark.parametrize("ids", [None, [], [9, 1, 9], (2,), {1, 2}, range(1, 3), {1: "a"}.keys()])
def test_any_collection_of_ids_is_accepted(open_with, ids):
    open_with(ids)


@pytest.mark.parametrize(
    ("ids", "kind", "text"),
    [
        ("1,2", TypeError, NOT_IDS + "str"),
        ("", TypeError, NOT_IDS + "str"),
        (b"1", TypeError, NOT_IDS + "bytes"),
        (bytearray(b"1"), TypeError, NOT_IDS + "bytearray"),
        (memoryview(b"1"), TypeError, NOT_IDS + "memoryview"),
        ({1: 100, 2: 0}, TypeError, NOT_IDS + "dict"),
        (1, TypeError, NOT_IDS + "int"),
        (False, TypeError, NOT_IDS + "bool"),
        ([1, "2"], TypeError, NOT_AN_ID + "str"),
        ([1.0], TypeError, NOT_AN_ID + "float"),
        ([True], TypeError, NOT_AN_ID + "bool"),
        ([None], TypeError, NOT_AN_ID + "NoneType"),
        ([-1], OverflowError, NOT_AN_ID + "-1"),
        ([2**64], OverflowError, NOT_AN_ID + str(2**64)),
        ([1, 0], raft.UsageError, "preferred_leaders"),
        ([1, 2**63], raft.UsageError, "preferred_leaders"),
    ],
)
def test_a_bad_value_is_refused_with_the_name_of_the_option(open_with, ids, kind, text):
    with pytest.raises(kind, match=text):
        open_with(ids)


def test_an_exception_of_an_iterator_reaches_the_caller(open_with):
    with pytest.raises(ValueError, match="invalid literal"):
        open_with(map(int, ["1", "two"]))


def test_an_asyncio_host_keeps_the_ids_of_an_iterator_for_a_second_opening(tmp_path):
    host = aio.Host(tmp_path, preferred_leaders=iter([0]), **ALONE)
    for _ in range(2):
        with pytest.raises(raft.UsageError, match="preferred_leaders"):
            asyncio.run(enter(host))
