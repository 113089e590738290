"""The guestbook for `uvicorn --workers 4 asgi:app`, with the same requests as wsgi.py.

With TLS, uvicorn still admits anybody unless `ssl_cert_reqs` is set: see docs/src/host-clients.md.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated, Any

from fastapi import FastAPI, Header, Path, Request
from fastapi.responses import JSONResponse, PlainTextResponse, Response
from guestbook import SOCKET, status_of, with_deadline
from owner import standing_by
from shared_wait import SharedWait

import raftcore
from raftcore import aio


# ANCHOR: app
@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    with standing_by():
        yield


app = FastAPI(lifespan=lifespan)
guestbook = aio.connect(SOCKET)


@app.get("/readyz")
async def ready() -> Response:
    status = await guestbook.status(timeout=1)
    code = 200 if status.is_ready else 503
    return Response(status.to_json(), code, media_type="application/json")
    # ANCHOR_END: app


@app.get("/metrics")
async def metrics() -> Response:
    return PlainTextResponse(await guestbook.metrics(), media_type="text/plain; version=0.0.4")


changes = SharedWait(guestbook)


@app.get("/after/{known:int}")
async def long_poll(known: Annotated[int, Path(lt=2**64)]) -> Any:
    index = await changes.wait_for_newer(known)
    return {"index": index, "names": await guestbook.local(index).read("starting_with", "")}


@app.get("/{prefix:path}")
async def guests(prefix: str) -> Any:
    return await guestbook.read("starting_with", prefix)


@app.post("/{name:path}")
async def sign(
    name: str,
    idempotency_key: Annotated[str | None, Header()] = None,
    deadline: Annotated[str | None, Header()] = None,
) -> Any:
    command: object = name
    if deadline is not None:
        command = with_deadline(name, idempotency_key, deadline, await guestbook.status())
    if idempotency_key:
        return await guestbook.propose_once(idempotency_key, command)
    return await guestbook.propose(command)


@app.exception_handler(raftcore.RaftError)
async def failed(request: Request, error: raftcore.RaftError) -> JSONResponse:
    return JSONResponse(str(error), status_of(error))
