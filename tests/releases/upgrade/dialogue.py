"""Starts members in a new folder, types a line into the first one, and waits for its answer.

usage: dialogue.py MEMBERS LINE ANSWER COMMAND...

In COMMAND, {id} stands for the number of the member. A LINE such as `PUT /keys/tea` is a request
to port 8101 instead, with the body "green". Its answer is what a GET then finds there.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import Cluster, request

SERVER = ["127.0.0.1:8101"]


def main() -> None:
    count, line, wanted, *command = sys.argv[1:]
    with Cluster() as cluster:
        for id in range(1, int(count) + 1):
            cluster.start(id, *(word.replace("{id}", str(id)) for word in command))
        if line.startswith("PUT "):
            path = line.removeprefix("PUT ")
            request(SERVER, "PUT", path, "green", Idempotency_Key="PUT")
            print(printed := request(SERVER, "GET", path.partition("?")[0])[1])
            if wanted not in printed:
                sys.exit(f"the first member did not answer {wanted!r}")
            return
        first = cluster.running[1]
        print(printed := first.ask(line))
        while wanted not in printed:
            print(printed := first.read_line())


if __name__ == "__main__":
    main()
