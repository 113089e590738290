"""The phases of large_state.py for a store with `snapshots_on_demand`."""

import shutil
import statistics
import time

from large_phases import Result, Trial
from large_store import FIRST, JOINER, RESTORED, TRANSFER, VALUE_BYTES
from members import MemberError

SNAPSHOT_BYTES = 64 << 20
"""The default of the host's option, which the store keeps."""
WRITES_PER_STUB = SNAPSHOT_BYTES // VALUE_BYTES
KILLS = 9


class OnDemandTrial(Trial):
    is_on_demand = True

    def overwrite_and_kill(self) -> float:
        """Returns the median time to open. Each kill comes at a later point between two stubs, so
        that the kills cover that interval evenly."""
        seconds = []
        for _ in range(KILLS):
            with self.phase("overwrites"):
                self.write(WRITES_PER_STUB + WRITES_PER_STUB // KILLS)
            seconds.append(self.kill_and_open())
        return statistics.median(seconds)

    def add_joiner(self) -> None:
        """Adds a learner, because the first member could not write while a second voter is down."""
        self.write_until_exit(self.store.start_adding_joiner("--learner"))
        self.await_joiner()

    def await_joiner(self) -> None:
        self.write_until_exit(self.store.start_awaiting_joiner())
        self.store.wait_until_open(JOINER)

    def after_join(self) -> None:
        store = self.store
        if (transfers := store.count(JOINER, TRANSFER)) != 1:
            raise MemberError(f"the join took {transfers} transfers of a snapshot")
        with self.phase("back to stubs"):
            # Only the second stub drops the long log that follows the whole snapshot.
            self.write_until(lambda: store.stubs_in_a_row() >= 2)
            # The next stub then compacts the log in the middle of the absence.
            self.write(WRITES_PER_STUB * 3 // 4)
        self.miss_writes()
        with self.phase("promotion"):
            super().add_joiner()

    def miss_writes(self) -> None:
        """Fails unless a member that misses half of `snapshot_bytes` catches up from the log."""
        store = self.store
        store.wait_until_open(JOINER)
        before = store.count(JOINER, TRANSFER)
        store.cluster.kill(JOINER)
        with self.phase("absence"):
            self.write(WRITES_PER_STUB // 2)
            self.start(JOINER)
            self.await_joiner()
        if store.count(JOINER, TRANSFER) != before:
            raise MemberError("a member that missed half of snapshot_bytes needed a snapshot")

    def run(self) -> Result:
        result = super().run()
        result.backup_seconds = self.back_up()
        result.restore_seconds = self.restore()
        self.check(self.store.latest_writes())
        return result

    def back_up(self) -> float:
        began = time.monotonic()
        self.wait_for_exit(self.store.start_backup())
        return time.monotonic() - began

    def restore(self) -> float:
        """Replaces both members by one that has only the backup. Returns the seconds until that
        member answers a read."""
        store = self.store
        store.cluster.kill(FIRST, JOINER)
        for id in (FIRST, JOINER):
            shutil.rmtree(store.folder(id))
        began = time.monotonic()
        self.wait_for_exit(store.start_restore())
        self.start(RESTORED)
        store.wait_until_open(RESTORED)
        return time.monotonic() - began
