"""Tests the example store's variables: which hosts it waits for, with `STORE_MEMBERS` and
`STORE_MEMBERS_FILE`, and the options that the others set."""

import re
import signal
import time
from typing import Any

from processes import wait_until
from support import ROOT, Case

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
INVALID_VALUES = {
    "STORE_PREFERRED_LEADERS": ("one", "1 2", "1,", "0", "-1", str(2**63)),
    "STORE_ELECTION_TIMEOUT": ("300ms", "0", "0.009", "-1", "nan", "inf", "1e30"),
    # Host 1 is no founder in the test of these values.
    "STORE_FIRST_START": ("yes", "found"),
    "STORE_CLUSTER": ("x" * 256, "\udcff"),
}
ALONE = "1=127.0.0.1:7101"


class Store(Case):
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

    def assert_founds_nothing(self) -> None:
        self.assertEqual(self.status()["groups"][0]["member"], 0)
        self.must("raftcore", "ready", self.folder / "store-1", "--wait", "--timeout", 6, code=1)


class Founders(Store):
    def test_the_list_adds_to_the_founders_and_wins_where_they_overlap(self) -> None:
        founders = "1=127.0.0.1:7101,2=localhost:7102,3=localhost:7103"
        listed = b"\xef\xbb\xbf1 = 127.0.0.1:7201,\r\n# caf\xe9, 6=old:1\r\n\r\n"
        listed += b"4=LOCALHOST:7103 # in the place of host 3\n3=localhost:7104"
        self.start(founders, listed)
        self.assertEqual((self.awaited(), self.status()["address"]), ([2, 3, 4], "127.0.0.1:7201"))

    def test_an_empty_host_founds_nothing_if_it_has_taken_the_address_of_a_founder(self) -> None:
        self.start("2=localhost:7101", b"1=LOCALHOST:7101")
        self.assert_founds_nothing()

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
        self.assert_founds_nothing()


class Variables(Store):
    def test_an_invalid_value_is_refused_with_the_name_of_its_variable(self) -> None:
        for name, values in INVALID_VALUES.items():
            for value in values:
                self.start("2=127.0.0.1:7102", b"2=127.0.0.1:7102", **{name: value})
                # This only waits: the store reads no input.
                self.assertEqual(self.cluster.stop(1), [1], value)
                self.assertIn(f"{name}: ", self.cluster.log().splitlines()[-1])
                self.assertFalse((self.folder / "store-1").exists())

    def test_empty_variables_are_unset(self) -> None:
        self.start(ALONE, ALONE.encode(), **dict.fromkeys(INVALID_VALUES, ""))
        self.tool("ready", self.folder / "store-1", "--wait")

    def test_the_shortest_election_timeout_is_accepted(self) -> None:
        self.start(ALONE, ALONE.encode(), STORE_ELECTION_TIMEOUT="0.01")
        self.tool("ready", self.folder / "store-1", "--wait")

    def test_a_long_election_timeout_delays_the_founding(self) -> None:
        self.start(ALONE, ALONE.encode(), STORE_ELECTION_TIMEOUT="600", STORE_FIRST_START="auto")
        self.assert_founds_nothing()

    def test_found_skips_the_wait_before_the_founding(self) -> None:
        # With `auto`, the wait of 2.5 election timeouts would outlast the test's patience.
        self.start(ALONE, ALONE.encode(), STORE_ELECTION_TIMEOUT="125", STORE_FIRST_START="found")
        wait_until("the founding", lambda: self.status()["groups"][0]["member"] == 1)

    def test_found_still_waits_for_the_listed_hosts(self) -> None:
        self.start(ALONE, b"4=127.0.0.1:7104", STORE_FIRST_START="found")
        self.assertEqual(self.awaited(), [4])

    def test_join_founds_nothing(self) -> None:
        self.start(ALONE, ALONE.encode(), STORE_FIRST_START="Join")
        self.assert_founds_nothing()

    def test_found_yields_to_a_list_in_which_a_founder_is_replaced(self) -> None:
        self.start("2=localhost:7101", b"1=localhost:7101", STORE_FIRST_START="found")
        self.assert_founds_nothing()

    def test_found_yields_to_an_invalid_list(self) -> None:
        self.start(ALONE, b"4=127.0.0.1:7104")
        self.assertEqual(self.awaited(), [4])
        self.stop()
        self.start(ALONE, b"4=", STORE_FIRST_START="found")
        self.assert_founds_nothing()

    def test_no_shipped_file_sets_found(self) -> None:
        for path in (ROOT / "examples/deploy").iterdir():
            self.assertNotRegex(path.read_text(), r"(?i)FIRST_START\W+(value\W+)?found")

    def test_hosts_of_different_clusters_refuse_each_other(self) -> None:
        for host, name in ((1, "red"), (2, "blue")):
            self.cluster.start(host, "store-axum", host, env={"STORE_CLUSTER": name})
        wait_until("the refusal", lambda: re.search('"red".*"blue"', self.cluster.log()))

    def test_a_transfer_away_from_the_preferred_leaders_is_undone(self) -> None:
        env = {"STORE_PREFERRED_LEADERS": "9, 1", "STORE_ELECTION_TIMEOUT": "0.5"}
        for host in (1, 2, 3):
            self.cluster.start(host, "store-axum", host, env=env)
        self.tool("leader", "transfer", self.folder / "store-1", 3)
        wait_until("the return", lambda: self.status()["groups"][0]["leader"] == 1)
