"""Tests which hosts the example store waits for, with `STORE_MEMBERS` and `STORE_MEMBERS_FILE`."""

import signal
import time
from typing import Any

from processes import wait_until
from support import Case

INVALID_LISTS = (
    b"",
    b"1=localhost",
    b"1=localhost:7101 4=localhost:7104",
    b"1=a:b:7101",
    b"0=localhost:7104",
    b"4=localhost:7104,4=localhost:7105",
    b"4=localhost:7104,5=localhost:7104",
    "1=localhost:7101".encode("utf-16"),
)


class Founders(Case):
    def start(self, founders: str, listed: bytes | None, **more: str) -> None:
        path = self.folder / "members"
        path.unlink(missing_ok=True)
        if listed is not None:
            path.write_bytes(listed)
        env = {"STORE_MEMBERS": founders, "STORE_MEMBERS_FILE": str(path)}
        self.cluster.start(1, "store-axum", 1, env=env | more)

    def stop(self) -> None:
        self.assertEqual(self.cluster.stop(1, signal=signal.SIGTERM), [0])

    def status(self) -> Any:
        def running() -> Any:
            self.tool("alive", self.folder / "store-1")
            status = self.json("status", self.folder / "store-1")
            return status["groups"] and status

        return wait_until("an open group", running)

    def awaited(self) -> list[int]:
        hosts: list[int] = wait_until("the wait", lambda: self.status()["groups"][0]["waits_for"])
        return hosts

    def test_the_list_adds_to_the_founders_and_wins_where_they_overlap(self) -> None:
        founders = "1=127.0.0.1:7101,2=localhost:7102,3=localhost:7103"
        listed = b"\xef\xbb\xbf1 = 127.0.0.1:7201,\r\n# caf\xe9, 6=old:1\r\n\r\n"
        listed += b"4=LOCALHOST:7103 # in the place of host 3\n3=localhost:7104"
        self.start(founders, listed)
        self.assertEqual((self.awaited(), self.status()["address"]), ([2, 3, 4], "127.0.0.1:7201"))

    def test_an_empty_host_founds_nothing_if_it_has_taken_the_address_of_a_founder(self) -> None:
        self.start("2=localhost:7101", b"1=LOCALHOST:7101")
        self.assertEqual(self.status()["groups"][0]["member"], 0)
        self.must("raftcore", "ready", self.folder / "store-1", "--wait", "--timeout", 6, code=1)

    def test_only_a_host_with_data_starts_with_an_invalid_list(self) -> None:
        founders = "1=127.0.0.1:7101"
        for listed in (None, *INVALID_LISTS):
            self.start(founders, listed)
            # This only waits: the store reads no input.
            self.assertEqual(self.cluster.stop(1), [1], listed)
            self.assertFalse((self.folder / "store-1").exists())
        for listed in (founders.encode(), None, *INVALID_LISTS):
            self.start(founders, listed)
            self.tool("ready", self.folder / "store-1", "--wait")
            self.stop()
        self.assertEqual(self.cluster.log().count("STORE_MEMBERS_FILE"), 2 * len(INVALID_LISTS) + 2)

    def test_a_mistake_in_the_list_gives_a_member_no_other_address(self) -> None:
        self.must("raftcore", "certs", "init", self.folder / "tls", "1=localhost")
        for listed, settings in (
            (b"1=localhost:7101", {"STORE_LISTEN": "0.0.0.0:7101"}),
            (b"1=locahost:7101", {"STORE_LISTEN": "0.0.0.0:7101"}),
            (b"1=localhost:7201", {"STORE_LISTEN": "0.0.0.0:7101"}),
            (b"1=localhost:7201", {"STORE_LISTEN": "0:7101"}),
            (b"1=localhost:7201", {"STORE_LISTEN": "127.0.0.1:7101"}),
            (b"1=127.0.0.1:7201", {}),
        ):
            self.start("1=localhost:7101", listed, STORE_TLS=str(self.folder / "tls"), **settings)
            self.tool("ready", self.folder / "store-1", "--wait")
            # A host announces its address as soon as it has a leader.
            time.sleep(1)
            [member] = self.status()["groups"][0]["members"]
            self.assertEqual(member["address"], "localhost:7101", settings)
            self.stop()

    def test_a_host_that_has_moved_gets_its_new_address_from_members_add(self) -> None:
        folder = self.folder / "store-1"
        self.start("1=127.0.0.1:7101", b"1=127.0.0.1:7101")
        self.tool("ready", folder, "--wait")
        self.stop()
        self.start("1=127.0.0.1:7101", b"1=127.0.0.1:7201", STORE_LISTEN="127.0.0.1:7201")
        self.tool("members", "add", folder, 1, "127.0.0.1:7201")
        wait_until("the move", lambda: ":7201" in self.tool("members", "list", folder))

    def test_a_waiting_host_founds_nothing_after_a_restart_with_an_invalid_list(self) -> None:
        self.start("1=127.0.0.1:7101", b"4=127.0.0.1:7104")
        self.assertEqual(self.awaited(), [4])
        self.stop()
        self.start("1=127.0.0.1:7101", b"4=")
        self.assertEqual(self.status()["groups"][0]["member"], 0)
        self.must("raftcore", "ready", self.folder / "store-1", "--wait", "--timeout", 6, code=1)
