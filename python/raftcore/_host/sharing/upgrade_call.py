"""The call `upgrade`, which an owner of release 0.1.8 or earlier does not know."""

from typing import Any

from ..._errors import DecodeError, OutcomeUnknown, UsageError
from .calls import Call, Client


class UpgradeCall(Call):
    def __init__(self, client: Client, timeout: float | None) -> None:
        super().__init__(client, "upgrade", None, None, timeout)

    def _request(self, timeout: float) -> tuple[Any, ...]:
        # With a fifth item, an older owner refuses at once, and does not take this for a command.
        return *super()._request(timeout), 0

    def _outcome(self, reply: tuple[Any, ...]) -> tuple[Exception | None, bytes]:
        error, data = super()._outcome(reply[:2])
        if not reply[2:] or isinstance(error, DecodeError):
            error = UsageError(
                f"the owner of {self._client.path} runs raftcore 0.1.8 or earlier, which does not "
                "share `upgrade`: restart the owner with this release"
            )
        return error, data

    def _true_error(self, error: Exception) -> Exception:
        if not self._in_doubt or isinstance(error, OutcomeUnknown):
            return error
        return OutcomeUnknown(
            "the outcome is unknown: the upgrade was sent, and can still take effect after a long "
            "trial, so check `status().machine_version`, or repeat it with a longer timeout: "
            + str(error).removeprefix("not accepted: ")
        )
