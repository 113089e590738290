"""Starts members in a new folder, types a line into the first one, and waits for its answer.

usage: dialogue.py MEMBERS LINE ANSWER COMMAND...

In COMMAND, {id} stands for the number of the member.
"""

import contextlib
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))

from processes import answer, running, tell


def main() -> None:
    count, line, wanted, *command = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        members = []
        for id in range(1, int(count) + 1):
            words = [word.replace("{id}", str(id)) for word in command]
            members.append(stack.enter_context(running(*words, folder=Path(folder), stderr=None)))
        tell(members[0], line)
        try:
            while wanted not in (printed := answer(members[0])):
                print(printed)
        except EOFError:
            sys.exit(f"the first member did not print {wanted!r}")
        print(printed)


if __name__ == "__main__":
    main()
