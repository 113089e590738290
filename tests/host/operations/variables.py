"""Tests the example store's environment variables."""

import re
from typing import Any

from processes import wait_until
from support import Case

INVALID_VALUES = {
    "STORE_PREFERRED_LEADERS": ("one", "1 2", "1,", "0", "-1", str(2**63)),
    "STORE_ELECTION_TIMEOUT": ("300ms", "0", "0.009", "-1", "nan", "inf", "1e30"),
    "STORE_FIRST_START": ("yes",),
    "STORE_CLUSTER": ("x" * 256, "\udcff"),
}


class Variables(Case):
    def start(self, **variables: str) -> None:
        """Starts the only founder of a cluster."""
        env = {"STORE_MEMBERS": "1=127.0.0.1:7101"}
        self.cluster.start(1, "store-axum", 1, env=env | variables)

    def status(self) -> Any:
        def running() -> Any:
            self.tool("alive", self.folder / "store-1")
            status = self.json("status", self.folder / "store-1")
            return status["groups"] and status

        return wait_until("an open group", running)

    def assert_founds_nothing(self) -> None:
        self.assertEqual(self.status()["groups"][0]["member"], 0)
        self.must("raftcore", "ready", self.folder / "store-1", "--wait", "--timeout", 6, code=1)

    def test_an_invalid_value_is_refused_with_the_name_of_its_variable(self) -> None:
        for name, values in INVALID_VALUES.items():
            for value in values:
                self.start(**{name: value})
                # This only waits: the store reads no input.
                self.assertEqual(self.cluster.stop(1), [1], value)
                self.assertIn(f"{name}: ", self.cluster.log().splitlines()[-1])
                self.assertFalse((self.folder / "store-1").exists())

    def test_empty_variables_are_unset(self) -> None:
        self.start(**dict.fromkeys(INVALID_VALUES, ""))
        self.tool("ready", self.folder / "store-1", "--wait")

    def test_the_shortest_election_timeout_is_accepted(self) -> None:
        self.start(STORE_ELECTION_TIMEOUT="0.01")
        self.tool("ready", self.folder / "store-1", "--wait")

    def test_a_long_election_timeout_delays_the_founding(self) -> None:
        self.start(STORE_ELECTION_TIMEOUT="600", STORE_FIRST_START="auto")
        self.assert_founds_nothing()

    def test_found_skips_the_wait_before_the_founding(self) -> None:
        # With `auto`, the wait of 2.5 election timeouts would outlast the test's patience.
        self.start(STORE_ELECTION_TIMEOUT="125", STORE_FIRST_START="found")
        wait_until("the founding", lambda: self.status()["groups"][0]["member"] == 1)

    def test_join_founds_nothing(self) -> None:
        self.start(STORE_FIRST_START="Join")
        self.assert_founds_nothing()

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
