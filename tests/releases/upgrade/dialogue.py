"""Starts members in a new folder, types a line into the first one, and waits for its answer.

usage: dialogue.py MEMBERS LINE ANSWER COMMAND...

In COMMAND, {id} stands for the number of the member. A LINE such as `PUT /keys/tea` is a request
to port 8101 instead, with the body "green". Its answer is what a GET then finds there.
"""

import contextlib
import http.client
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, answer, running, tell


def request(method: str, path: str, body: str | None = None) -> str:
    """Repeats a request while the member starts or has no leader."""
    end = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < end:
        link = http.client.HTTPConnection("127.0.0.1", 8101, timeout=PATIENCE_SECONDS)
        with contextlib.suppress(ConnectionError), contextlib.closing(link):
            link.request(method, path, body, {"Idempotency-Key": method})
            response = link.getresponse()
            if response.status < http.HTTPStatus.INTERNAL_SERVER_ERROR:
                return response.read().decode()
        time.sleep(0.05)
    sys.exit(f"the first member did not answer {method} {path}")


def put_and_get(path: str, wanted: str) -> None:
    request("PUT", path, "green")
    print(found := request("GET", path.partition("?")[0]))
    if wanted not in found:
        sys.exit(f"the first member did not answer {wanted!r}")


def main() -> None:
    count, line, wanted, *command = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        members = []
        for id in range(1, int(count) + 1):
            words = [word.replace("{id}", str(id)) for word in command]
            members.append(stack.enter_context(running(*words, folder=Path(folder), stderr=None)))
        if line.startswith("PUT "):
            put_and_get(line.removeprefix("PUT "), wanted)
            return
        tell(members[0], line)
        try:
            while wanted not in (printed := answer(members[0])):
                print(printed)
        except EOFError:
            sys.exit(f"the first member did not print {wanted!r}")
        print(printed)


if __name__ == "__main__":
    main()
