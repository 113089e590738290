"""The guestbook for `gunicorn -w 4 wsgi:app`. `POST /NAME` signs it, and `GET /PREFIX` lists it."""

import json
from http import HTTPStatus
from wsgiref.types import StartResponse, WSGIEnvironment

from guestbook import SOCKET, status_of

import raftcore

# ANCHOR: calls
guestbook = raftcore.connect(SOCKET)


def answer(method: str, name: str, request_id: str | None) -> object:
    if method != "POST":
        return guestbook.read("starting_with", name)
    if request_id:
        return guestbook.propose_once(request_id, name)
    return guestbook.propose(name)
    # ANCHOR_END: calls


def app(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    name = environ["PATH_INFO"][1:].encode("latin-1").decode(errors="replace")
    try:
        body = answer(environ["REQUEST_METHOD"], name, environ.get("HTTP_IDEMPOTENCY_KEY"))
        status = HTTPStatus.OK
    except raftcore.RaftError as error:
        body = str(error)
        status = status_of(error)
    start_response(f"{status} {status.phrase}", [("Content-Type", "application/json")])
    return [json.dumps(body).encode()]
