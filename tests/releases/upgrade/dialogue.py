"""Starts the members of an example program in a new folder, sends a line to the first member's
standard input, and waits for the expected answer.

usage: dialogue.py MEMBERS LINE ANSWER COMMAND...

MEMBERS is the number of members. COMMAND starts one member, and {id} in it stands for that member's
id. LINE is the text to send, and ANSWER is the text to expect. A LINE that starts with `PUT `, such
as `PUT /keys/tea`, is sent over HTTP instead. The script writes the fixed value "green" to that
path on port 8101. It then reads the path back, and expects ANSWER in the response. A LINE that
starts with `POST ` does the same without a value.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import Cluster, request

SERVER = ["127.0.0.1:8101"]
BODIES = {"PUT": "green", "POST": ""}


def main() -> None:
    count, line, wanted, *command = sys.argv[1:]
    with Cluster() as cluster:
        for id in range(1, int(count) + 1):
            cluster.start(id, *(word.replace("{id}", str(id)) for word in command))
        method, _, path = line.partition(" ")
        if method in BODIES:
            request(SERVER, method, path, BODIES[method], Idempotency_Key=method)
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
