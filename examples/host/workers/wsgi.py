"""The guestbook for `gunicorn -w 4 wsgi:app`. `POST /NAME` signs it, and `GET /PREFIX` lists it.

`GET /after/INDEX` is a long poll. Each worker also serves `GET /readyz` and `GET /metrics`.
"""

import json
import re
from http import HTTPStatus
from wsgiref.types import StartResponse, WSGIEnvironment

from guestbook import SOCKET, status_of, with_deadline

import raftcore

JSON = "application/json"

# ANCHOR: calls
guestbook = raftcore.connect(SOCKET)


def answer(method: str, name: str, request_id: str | None, deadline: str | None) -> object:
    if method != "POST":
        return guestbook.read("starting_with", name)
    command: object = name
    if deadline is not None:
        command = with_deadline(name, request_id, deadline, guestbook.status())
    if request_id:
        return guestbook.propose_once(request_id, command)
    return guestbook.propose(command)
    # ANCHOR_END: calls


# ANCHOR: poll
def long_poll(known: int) -> object:
    index = guestbook.wait_for_newer(known)
    return {"index": index, "names": guestbook.local(index).read("starting_with", "")}
    # ANCHOR_END: poll


def respond(method: str, name: str, environ: WSGIEnvironment) -> tuple[HTTPStatus, str, str]:
    """Return the status, the content type and the body."""
    if (method, name) == ("GET", "metrics"):
        return HTTPStatus.OK, "text/plain; version=0.0.4", guestbook.metrics()
    if (method, name) == ("GET", "readyz"):
        status = guestbook.status(timeout=1)
        return HTTPStatus(200 if status.is_ready else 503), JSON, status.to_json()
    if method == "GET" and (poll := re.fullmatch(r"after/(\d{1,19})", name)):
        return HTTPStatus.OK, JSON, json.dumps(long_poll(int(poll[1])))
    request_id, deadline = environ.get("HTTP_IDEMPOTENCY_KEY"), environ.get("HTTP_DEADLINE")
    return HTTPStatus.OK, JSON, json.dumps(answer(method, name, request_id, deadline))


def app(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    name = environ["PATH_INFO"][1:].encode("latin-1").decode(errors="replace")
    try:
        status, content_type, body = respond(environ["REQUEST_METHOD"], name, environ)
    except raftcore.RaftError as error:
        status, content_type, body = status_of(error), JSON, json.dumps(str(error))
    start_response(f"{status} {status.phrase}", [("Content-Type", content_type)])
    return [body.encode()]
