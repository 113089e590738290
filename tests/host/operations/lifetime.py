"""Tests the whole life cycle of one cluster, with TLS and under load, using only the `raftcore`
tool and restarts.

Each step of the test ends by checking every write that was acknowledged since the cluster first
started. Two steps lose writes on purpose; the `raftcore` tool must have reported beforehand which
writes would be lost.
"""

from cluster import Ledger
from processes import wait_until
from support import NOT_CONFIRMED, REFUSED

HOSTS = (1, 2, 3)


class Lifetime(Ledger):
    def test_maintenance_never_loses_a_write_without_reporting_it(self) -> None:
        self.found(*HOSTS)
        with self.load():
            for step in (
                self.upgrade_and_go_back_once,
                self.replace_a_disk,
                self.change_all_addresses,
                self.renew_the_certificates_and_the_authority,
                self.skip_a_failing_command,
            ):
                print(f"==== {step.__name__}")
                step()
                self.check()
                self.verify(1)
        self.recover_from_two_lost_members()
        self.restore_into_a_new_cluster()

    def verify(self, host: int) -> None:
        self.tool("verify", self.data(host))

    def upgrade_and_go_back_once(self) -> None:
        self.roll(1, 2, program="new")
        self.tool("upgrade", self.data(1), "--yes", code=REFUSED)
        self.roll(3, program="new")
        # The old release of the service must be able to read a snapshot that the new release has
        # saved.
        self.tool("snapshot", self.data(1))
        self.roll(1, program="old")
        self.check()
        self.roll(1, program="new")
        self.assertTrue(all(write.result.islower() for write in self.write(5)))
        self.tool("upgrade", self.data(2), "--yes")
        self.write(5)
        # Version 2 of the state machine stores keys in upper case. So the entries must be lower
        # case before the upgrade, and upper case from the upgrade onwards.
        is_new = [entry.isupper() for entry in self.state(3)]
        self.assertEqual((is_new[0], is_new[-1], is_new), (False, True, sorted(is_new)))

    def replace_a_disk(self) -> None:
        self.replace_disk(2, at=1, program="new")

    def change_all_addresses(self) -> None:
        both = (f"{host}=127.0.1.{host},127.0.2.{host}" for host in HOSTS)
        self.must("raftcore", "certs", "renew", self.certificates, *both)
        self.copy_certificates(*HOSTS)
        self.cluster.stop(*HOSTS)
        self.addresses = {host: f"127.0.2.{host}:7100" for host in HOSTS}
        self.start(*HOSTS, program="new")
        self.ready(*HOSTS)
        for host in HOSTS:
            self.wait_until_it_knows_the_addresses(host)

    def wait_until_it_knows_the_addresses(self, host: int) -> None:
        def known() -> dict[int, str]:
            return {member["host"]: member["address"] for member in self.status(host)["members"]}

        wait_until("the new addresses", lambda: known() == self.addresses)

    def renew_the_certificates_and_the_authority(self) -> None:
        def certificates() -> set[str]:
            texts = (path.read_text() for path in self.folder.glob("tls-*/*.pem"))
            return {it.strip() for text in texts for it in text.split("-----") if len(it) > 100}

        old = certificates()
        names = (f"{host}=127.0.2.{host}" for host in HOSTS)
        for step in (
            ("renew", self.certificates, *names),
            ("authority", "begin", self.certificates),
            ("authority", "switch", self.certificates),
            ("authority", "finish", self.certificates, "--yes"),
        ):
            self.must("raftcore", "certs", *step)
            # Restart host 1, so that it makes new connections while it is the only host with the
            # new certificates.
            self.copy_certificates(1)
            self.roll(1, program="new")
            self.copy_certificates(2, 3)
        self.roll(2, program="new")
        self.assertEqual((len(certificates()), certificates() & old), (4, set()))

    def skip_a_failing_command(self) -> None:
        self.skip(self.fail_a_command())
        self.cluster.stop(*HOSTS)
        self.start(*HOSTS, program="new")
        self.ready(*HOSTS)

    def recover_from_two_lost_members(self) -> None:
        with self.load():
            self.check()
            self.cluster.stop(3)
            # Host 3 is stopped, so it misses these writes. It will be the only host that survives
            # the loss of the quorum.
            self.write(10)
            self.destroy(1, 2)
        self.tool("recover", "inspect", self.data(3))
        notice = self.json("recover", "continue", self.data(3), code=NOT_CONFIRMED)
        [last] = [group["last"] for group in notice["groups"]]
        self.must("raftcore", "recover", "continue", self.data(3), "--yes")
        self.start(3, program="new")
        self.assertGreaterEqual(len(self.accept_loss(3, lambda write: write.entry > last)), 10)
        with self.load():
            self.start(1, 2, program="new", first_start="join")
            self.add(1, at=3)
            self.add(2, at=3)
            self.check()
            self.verify(1)

    def restore_into_a_new_cluster(self) -> None:
        backup = self.folder / "ledger.backup"
        with self.load():
            before = list(self.acknowledged)
            self.tool("backup", self.data(2), "--to", backup)
            # These writes come after the backup, so it does not contain them.
            self.write(10)
            self.destroy(*HOSTS)
        self.plan(4, 5, 6, network="127.0.3")
        members = (f"--member={member}" for member in self.members())
        restore = ("restore", self.data(4), "--from", backup, "--id", 4, *members)
        [notice] = self.json(*restore, code=NOT_CONFIRMED)["groups"]
        self.assertLessEqual(max(write.index for write in before), notice["index"])
        self.must("raftcore", *restore, "--yes")
        self.start(4, 5, 6, program="new")
        lost = self.accept_loss(4, lambda write: write.index > notice["index"])
        self.assertGreaterEqual(len(lost), 10)
        with self.load():
            self.ready(4, 5, 6)
            # Restart host 4, which was restored from the backup. `roll` first waits until host 4 is
            # safe to stop, so this checks that hosts 5 and 6 were promoted to voters automatically.
            self.roll(4, program="new")
            self.assertTrue(all(write.result.isupper() for write in self.write(5)))
            self.verify(5)
        self.check()
