"""Tests that new members join as learners, and become voters when they have caught up. bad_input.py
runs these tests."""

from support import STEADY, ServiceTest, exit_code, free_port, wait_until, writing


class Members(ServiceTest):
    """Tests of adding members with the request POST /ID."""

    def expect(self, node, status, method, path, body=None, reason=""):
        answer = node.ask(method, path, body)
        self.assertEqual(answer.status, status, answer.reason)
        self.assertIn(reason, answer.reason)

    def voters(self, node):
        return [m["id"] for m in node.status()["members"] if m["voter"]]

    def wait_for_voters(self, node, voters):
        wait_until(f"the voters {voters}", lambda: self.voters(node) == voters)

    def test_adding_a_member_with_a_wrong_url_does_not_block_a_one_node_cluster(self):
        one = self.start(1)
        url = f"http://127.0.0.1:{free_port()}".encode()
        self.expect(one, 204, "POST", "/2", url)
        self.expect(one, 204, "POST", "/2", url)
        self.expect(one, 204, "PUT", "/key", b"value")
        self.assertEqual([m["id"] for m in one.status()["members"]], [1, 2])
        self.expect(one, 503, "PUT", "/_/leader", b"2", "node 2 has not caught up yet")
        self.expect(one, 409, "DELETE", "/1", reason="the last voter cannot be removed")
        one.kill()
        self.service.start(one)
        self.service.wait_for_leader()
        self.expect(one, 204, "PUT", "/key", b"after a restart")
        self.assertEqual(self.voters(one), [1])
        self.expect(one, 204, "DELETE", "/2")
        self.assertEqual([m["id"] for m in one.status()["members"]], [1])

    def test_a_new_member_becomes_a_voter_when_it_has_caught_up(self):
        one = self.start(1, *STEADY)
        two = self.service.new_node(2)
        self.expect(one, 204, "POST", "/2", two.peer_url.encode())
        self.assertEqual(self.voters(one), [1])
        self.service.join(two)
        self.wait_for_voters(one, [1, 2])
        # Adding the member again changes nothing.
        self.expect(one, 204, "POST", "/2", two.peer_url.encode())
        self.assertEqual(self.voters(one), [1, 2])

        def transfer():
            """Try to make node 2 the leader. This fails until node 2 has applied its own promotion
            to voter, so the caller retries."""
            one.ask("PUT", "/_/leader", b"2")
            return two.status()["role"] == "leader"

        wait_until("the new leader", transfer)
        self.expect(two, 204, "DELETE", "/1")
        self.assertEqual(exit_code(one), 0)
        self.expect(two, 204, "PUT", "/key", b"alone")

    def test_a_new_member_catches_up_under_load_after_a_leader_change(self):
        leader = self.start(3, "--snapshot-entries", "50", "--catch-up-entries", "5")
        new = self.service.new_node(4)
        self.expect(leader, 204, "POST", "/4", new.peer_url.encode())
        leader.kill()
        second, _ = self.service.wait_for_leader(other_than=leader)
        with writing(second, b"x" * 1000):
            self.service.join(new)
            self.wait_for_voters(second, [1, 2, 3, 4])
        self.service.start(leader)
        self.service.wait_caught_up(leader, second.status()["commit"])

    def test_a_surviving_learner_can_force_a_new_cluster(self):
        """--force-new-cluster makes the learner a voter."""
        one = self.start(1, "--tick-ms", "300")
        self.expect(one, 204, "PUT", "/key", b"value")
        two = self.service.new_node(2)
        answer = one.ask("POST", "/2", two.peer_url.encode())
        self.service.join(two)
        # Stop both nodes as soon as the learner has caught up: a few ticks later it would be
        # promoted to voter.
        self.service.wait_caught_up(two, int(answer.headers["Raft-Index"]))
        one.kill()
        two.kill()
        two.start(["--force-new-cluster", "--tick-ms", "50"])
        self.service.wait_for_leader()
        self.assertEqual(self.voters(two), [2])
        self.assertEqual(two.ask("GET", "/key").body, b"value")
        self.expect(two, 204, "PUT", "/key", b"alone")
