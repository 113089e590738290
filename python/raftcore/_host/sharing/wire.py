"""The messages between the process that shares a group (the owner) and its clients.

The owner sends GREETING. A client can then send a single request, and wait for its reply:

    request: (call, request id or method name, value, timeout)
    reply:   (None or the description of an error, value)

Values are encoded separately, so that a reply tells the outcome even to a client without the codec.

The request of a call that needs no quorum has an index as its fifth item, which the reply repeats.
The request of `upgrade` has a fifth item too, which is 0. Clients of 0.1.9 need the repetition.
In the request of `index` it is HAS_WRITTEN if the answer must cover commands of the client, or 0.

A client can also have many calls on a socket, up to a weight of WINDOW. It numbers them, and sends
them in batches. Their replies come in any order, and repeat no index:

    batch:   (the client's `time.monotonic`, {number: request}, [numbers of abandoned calls])
    replies: ((number, reply), ...)

A client cannot hang up on one call of many, so the owner counts their timeouts from the time in the
batch. The client first checks with CLOCK_REQUEST that both have the same clock.

Two private attributes of an error travel with it, so that a client need not search its text, which
may quote the application. `_explanation` is the text without the words that name the outcome.
`_is_host_closed` says that the owner has closed its host.
"""

import time
from datetime import timedelta
from typing import Any

from ... import _errors
from ..native import GroupStatus, MemberStatus, _decode, _encode, _encode_state
from ..typed.codec import Codec

GREETING = ("raftcore shared group", 1)
LENGTH_BYTES = 8
HAS_WRITTEN = 1
# The host checks the exact limit of a command. Typed values can be larger here than in the log.
MAX_REQUEST_BYTES = 64 << 20
CLOCK_REQUEST = ("clock", None, b"", 0.0, 0)
# A socket has room for 1,024 waits, 256 small commands, or 32 heavy calls.
WINDOW = 1024
HEAVY = 32
# The owner reports a timeout itself, and knows more about it. A client gives up this much later.
GRACE_SECONDS = 1

# The errors that keep their class, subclasses first. The encoder raises the last two.
_ERRORS: dict[str, type[Exception]] = {
    kind.__name__: kind
    for kind in (
        _errors.NotAccepted,
        _errors.OutcomeUnknown,
        _errors.Rejected,
        _errors.StoppedError,
        _errors.ReentryError,
        _errors.UsageError,
        _errors.DecodeError,
        _errors.RaftError,
        TypeError,
        ValueError,
    )
}
_ATTRIBUTES = ("silent", "is_request_id_reused", "_explanation", "_is_host_closed")
# This key among the attributes tells a client that it need not read the error's text.
_IS_COMPLETE = "_is_complete"


def frame(message: tuple[Any, ...]) -> bytes:
    """Encode a message, with its length in front."""
    data = _encode(message)
    return len(data).to_bytes(LENGTH_BYTES) + data


def take(received: bytearray, limit: int | None) -> Any:
    """Remove the first message and return it, or None while its frame is incomplete. Raise
    DecodeError for garbage."""
    if len(received) < LENGTH_BYTES:
        return None
    length = int.from_bytes(received[:LENGTH_BYTES])
    if limit is not None and length > limit:
        raise _errors.DecodeError(f"a message has {length} bytes; {limit} is the limit")
    if len(received) < (end := LENGTH_BYTES + length):
        return None
    data = bytes(memoryview(received)[LENGTH_BYTES:end])
    del received[:end]
    try:
        message = _decode(data)
    except TypeError as error:
        raise _errors.DecodeError("a message has a typed value in the wrong place") from error
    if message.__class__ is not tuple:
        raise _errors.DecodeError("a message is not a tuple")
    return message


def checked_request(request: Any) -> tuple[str, Any, bytes, float, tuple[int, ...]]:
    """Return the items of a request, with its optional index as a tuple."""
    if request.__class__ is tuple and len(request) in (4, 5):
        call, key, data, timeout = request[:4]
        if (
            call.__class__ is str
            and (key is None or key.__class__ in (str, bytes))
            and data.__class__ is bytes
            and (timeout.__class__ is float or timeout == 0)
            and (len(request) == 4 or request[4].__class__ is int)
        ):
            return call, key, data, timeout, request[4:]
    raise _errors.DecodeError("a request is malformed")


def checked_batch(message: tuple[Any, ...]) -> tuple[float, dict[int, Any], list[int]] | None:
    """Return the message if it is a batch, and None if it should be a single request."""
    if len(message) != 3:
        return None
    is_typed = [it.__class__ for it in message] == [float, dict, list]
    if is_typed and all(number.__class__ is int for number in (*message[1], *message[2])):
        return message
    raise _errors.DecodeError("a batch is malformed")


def weight(call: str, key: str | bytes | None, data: bytes) -> int:
    """Return a call's share of WINDOW. A read is heavy, because its result can have any size."""
    size = (len(call) + len(key or "") + len(data)) // 512
    if call == "read":
        return max(HEAVY, size)
    return size + (1 if call == "wait_for_newer" else 4)


def is_same_clock(reply: tuple[Any, ...], asked_at: float) -> bool:
    """Return whether the reply to CLOCK_REQUEST has a time between `asked_at` and now."""
    return reply[0] is None and bool(asked_at <= _decode(reply[1]) <= time.monotonic())


def encode_read_result(value: object, codec: Codec | None) -> bytes:
    """Such a result is only decoded again, so the codec may choose a shorter form."""
    return _encode(value, None if codec is None else codec._raftcore_for_copies())


def encode_value(value: object, codec: Codec | None) -> bytes:
    return _encode_state(value, codec=codec)


def not_accepted(explanation: str, silent: tuple[int, ...] = ()) -> _errors.NotAccepted:
    error = _errors.NotAccepted(f"not accepted: {explanation}", silent)
    vars(error)["_explanation"] = explanation
    return error


def explanation_of(error: BaseException) -> str:
    return getattr(error, "_explanation", str(error))


def describe_error(error: BaseException) -> tuple[Any, ...]:
    """The result can always be encoded, so that it spoils no other reply of its batch."""
    try:
        _encode(description := _description(error))
    except BaseException:  # The text and the attributes can be the application's.
        return _description(RuntimeError(f"{type(error).__name__!a}, whose details cannot be sent"))
    return description


def _description(error: BaseException) -> tuple[Any, ...]:
    name = next((name for name, kind in _ERRORS.items() if isinstance(error, kind)), None)
    kept = _ATTRIBUTES if isinstance(error, _errors.RaftError) else ()
    attributes = {key: value for key, value in vars(error).items() if key in kept}
    attributes[_IS_COMPLETE] = True
    text = str(error) if name else f"{type(error).__name__}: {error}"
    cause = repr(error.__cause__) if error.__cause__ else None
    return name, text.encode(errors="backslashreplace").decode(), cause, attributes


def rebuild_error(description: tuple[Any, ...]) -> Exception:
    name, text, cause, attributes = description
    error = _ERRORS.get(name, RuntimeError)(text)
    if not attributes.pop(_IS_COMPLETE, False):
        attributes |= _attributes_in_text(error)
    vars(error).update(attributes)
    error.__cause__ = RuntimeError(cause) if cause else None
    return error


def _attributes_in_text(error: Exception) -> dict[str, Any]:
    """Read the private attributes from the reply of an owner of 0.1.9, which sends only text."""
    match error:
        case _errors.NotAccepted():
            return {"_explanation": str(error).removeprefix("not accepted: ")}
        case _errors.OutcomeUnknown():
            return {"_explanation": str(error).removeprefix("the outcome is unknown: ")}
        case _errors.StoppedError(args=("this process cannot continue: the host is closed",)):
            return {"_is_host_closed": True}
        case _:
            return {}


def describe_status(status: GroupStatus) -> dict[str, Any]:
    members = [_fields_of(member) for member in status.members]
    for member in members:
        if member["last_contact"] is not None:
            member["last_contact"] = member["last_contact"].total_seconds()
    return _fields_of(status) | {"members": members}


def rebuild_status(fields: dict[str, Any]) -> GroupStatus:
    for member in fields["members"]:
        if member["last_contact"] is not None:
            member["last_contact"] = timedelta(seconds=member["last_contact"])
    members = [_from_fields(MemberStatus, member) for member in fields["members"]]
    status: GroupStatus = _from_fields(GroupStatus, fields | {"members": members})
    return status


def _fields_of(value: GroupStatus | MemberStatus) -> dict[str, Any]:
    return {name: getattr(value, name) for name in value.__match_args__}


def _from_fields(kind: Any, fields: dict[str, Any]) -> Any:
    """Ignore the fields that a later release adds."""
    return kind(**{name: it for name, it in fields.items() if name in kind.__match_args__})
