"""The messages between the process that shares a group (the owner) and its clients.

The owner sends GREETING. Then the client sends one request at a time, and waits for its reply:

    request: (call, request id or method name, value, timeout)
    reply:   (None or the description of an error, value)

Values are encoded separately, so that a reply tells the outcome even to a client without the codec.

The request of a call that needs no quorum has an index as its fifth item, which the reply repeats.
The request of `upgrade` has a fifth item too, which is 0. Clients of 0.1.9 need the repetition.
In the request of `index` it is HAS_WRITTEN if the answer must cover commands of the client, or 0.

Two private attributes of an error travel with it, so that a client need not search its text, which
may quote the application. `_explanation` is the text without the words that name the outcome.
`_is_host_closed` says that the owner has closed its host.
"""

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


def parse(received: bytearray, limit: int | None) -> Any:
    """Return the message, or None while its frame is incomplete. Raise DecodeError for garbage."""
    if len(received) < LENGTH_BYTES:
        return None
    length = int.from_bytes(received[:LENGTH_BYTES])
    if limit is not None and length > limit:
        raise _errors.DecodeError(f"a message has {length} bytes; {limit} is the limit")
    if len(received) < LENGTH_BYTES + length:
        return None
    try:
        message = _decode(bytes(received[LENGTH_BYTES:]))
    except TypeError as error:
        raise _errors.DecodeError("a message has a typed value in the wrong place") from error
    if message.__class__ is not tuple:
        raise _errors.DecodeError("a message is not a tuple")
    return message


def encode_value(value: object, codec: Codec | None) -> bytes:
    return _encode_state(value, codec=codec)


def not_accepted(explanation: str, silent: tuple[int, ...] = ()) -> _errors.NotAccepted:
    error = _errors.NotAccepted(f"not accepted: {explanation}", silent)
    vars(error)["_explanation"] = explanation
    return error


def explanation_of(error: BaseException) -> str:
    return getattr(error, "_explanation", str(error))


def describe_error(error: BaseException) -> tuple[Any, ...]:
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
