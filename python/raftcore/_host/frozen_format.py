"""Restores a snapshot of raw bytes into a class that has `freeze`, but no `restore_from`.

The bytes may be what `save` has returned. But they may also be a format of `freeze`'s own, which
`restore` does not expect: it could then build a wrong state, and the next snapshot would keep that.
"""

import io

from .native import _encode_state
from .saving import call_restore, write_snapshot
lazy from .protocols import _Machine

# The prefix of every encoded value but bytes. MessagePack has one byte for None.
_MARK = _encode_state(None)[:-1]


def restore_raw(machine: _Machine, data: bytes, *, is_durable: bool) -> None:
    """Call `restore`. If `freeze` has its own format, raise TypeError unless it then writes the
    same bytes again, which shows that `restore` has parsed them."""
    if _keeps_format_of_save(machine, is_durable=is_durable):
        call_restore(machine, data)
        return
    try:
        call_restore(machine, data)
        # `save` may have failed only because the state was still empty.
        if _keeps_format_of_save(machine, is_durable=False):
            return
        again = _frozen_bytes(machine)
    except Exception as error:
        raise _refusal(machine, f"could not use them ({error})") from error
    if again is not None and again != data and _is_raw(again):
        raise _refusal(machine, "built a state for which `freeze` writes other bytes")


def _keeps_format_of_save(machine: _Machine, *, is_durable: bool) -> bool:
    """Whether the present state shows that `freeze` writes what `save_to` would."""
    try:
        saved = machine.save()
        written = _frozen_bytes(machine)
        if isinstance(saved, bytes):
            # A copy may write its sets in another order, so only the length counts. Bytes that
            # differ in each call, as those with a time do, cannot be compared.
            return written is None or len(written) == len(saved) or machine.save() != saved
    except Exception:
        # A durable state machine may rely on the `persist` that precedes its snapshots.
        return is_durable
    return written is not None and not _is_raw(written)


def _frozen_bytes(machine: _Machine) -> bytes | None:
    if (write := machine.freeze()) is None:
        return None
    write_snapshot(write, file := io.BytesIO())
    return file.getvalue()


def _is_raw(data: bytes) -> bool:
    return not data.startswith(_MARK)


def _refusal(machine: _Machine, outcome: str) -> TypeError:
    return TypeError(
        f"{type(machine).__qualname__} has freeze but no restore_from, so `restore` got the raw "
        f"bytes of a snapshot, and {outcome}: implement a restore_from that reads them. If "
        "`restore` parses them, call `self.restore(file.read())` there. The snapshot is unchanged"
    )
