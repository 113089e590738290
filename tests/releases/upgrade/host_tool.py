"""Operates three running hosts of a release with today's tool, because operators install before
they restart.

usage: host_tool.py FOLDER_OF_THE_RELEASED_PACKAGE
"""

import json
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_upgrade import IDS, Group
from processes import PATIENCE_SECONDS, ClusterTest, wait_until

TOOL = Path(sys.executable).with_name("raftcore")


class Tool(ClusterTest):
    released: str

    def setUp(self) -> None:
        super().setUp()
        self.group = Group(self.cluster, self.released)
        for id in IDS:
            self.group.start(id, is_released=True)
        self.group.write(3)

    def tool(self, words: str, code: int = 0) -> str:
        done = subprocess.run(
            [TOOL, *words.split()],
            cwd=self.cluster.folder,
            capture_output=True,
            text=True,
            timeout=3 * PATIENCE_SECONDS,
            check=False,
        )
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout or done.stderr

    def test_tool_shows_checks_and_backs_up_a_group(self) -> None:
        for id in IDS:
            self.tool(f"ready data-{id} --wait")
        self.tool("leader transfer data-1 2")
        [group] = json.loads(self.tool("status data-1 --json"))["groups"]
        self.assertEqual((group["leader"], len(group["members"])), (2, 3))
        for command in ("status", "alive", "members list", "verify", "snapshot", "log list"):
            self.tool(f"{command} data-1")
        self.tool("wait-safe-to-stop data-1")
        self.tool("backup data-1 --to-folder backups")
        self.tool("restore --check --from backups")

    def test_advice_for_a_lost_disk_brings_the_host_back(self) -> None:
        self.group.stop(3)
        shutil.rmtree(self.cluster.folder / "data-3")
        self.group.start(3, is_released=True)
        advice = f"members add data-1 3 {list(self.group.addresses)[2]} --group 1 --wait"
        wait_until("the advice", lambda: advice in self.tool("status data-1"))
        self.tool(advice)
        self.group.write(3)

    def test_advice_for_deleting_a_group_brings_the_host_back(self) -> None:
        delete = "groups delete data-3 --group 1 --yes"
        self.assertIn("stop the host, and repeat it", self.tool(delete, code=1))
        self.group.stop(3)
        self.assertIn("Deleted group 1.", self.tool(delete))
        self.group.start(3, is_released=True)
        self.tool(f"members add data-1 3 {list(self.group.addresses)[2]} --group 1 --wait")
        self.group.write(3)


if __name__ == "__main__":
    Tool.released = str(Path(sys.argv[1]).resolve())
    unittest.main(argv=sys.argv[:1])
