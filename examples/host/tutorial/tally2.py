"""Version 2 of tally.py counts "Tea" as a vote for "tea"."""

import tally

import raftcore


# ANCHOR: machine
class Tally2(tally.Tally):
    version = 1

    def machine_version(self) -> int:
        return 2

    def on_version(self, version: int) -> None:
        self.version = version

    def apply(self, name: str, at: raftcore.At) -> int:
        return super().apply(name.lower() if self.version >= 2 else name, at)
        # ANCHOR_END: machine


if __name__ == "__main__":
    tally.main(Tally2())
