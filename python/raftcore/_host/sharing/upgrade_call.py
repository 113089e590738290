"""The call `upgrade`, whose outcome can stay unknown during a long trial."""

from typing import Any

from ..._errors import OutcomeUnknown
from . import wire
from .calls import Call, Client


class UpgradeCall(Call):
    def __init__(self, client: Client, timeout: float | None) -> None:
        super().__init__(client, "upgrade", None, None, timeout)

    def request(self, now: float) -> tuple[Any, ...]:
        return *super().request(now), 0

    def _true_error(self, error: Exception) -> Exception:
        if not self.in_doubt or isinstance(error, OutcomeUnknown):
            return error
        return OutcomeUnknown(
            "the outcome is unknown: the upgrade was sent, and can still take effect after a long "
            "trial, so check `status().machine_version`, or repeat it with a longer timeout: "
            + wire.explanation_of(error)
        )
