"""The guestbook for `uvicorn --workers 4 asgi:app`, with the same requests as wsgi.py."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated, Any

from fastapi import FastAPI, Header, Request
from fastapi.responses import JSONResponse
from guestbook import SOCKET, status_of
from owner import standing_by

import raftcore
from raftcore import aio


# ANCHOR: app
@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    with standing_by():
        yield


app = FastAPI(lifespan=lifespan)
guestbook = aio.connect(SOCKET)


@app.get("/{prefix:path}")
async def guests(prefix: str) -> Any:
    return await guestbook.read("starting_with", prefix)
    # ANCHOR_END: app


@app.post("/{name:path}")
async def sign(name: str, idempotency_key: Annotated[str | None, Header()] = None) -> Any:
    if idempotency_key:
        return await guestbook.propose_once(idempotency_key, name)
    return await guestbook.propose(name)


@app.exception_handler(raftcore.RaftError)
async def failed(request: Request, error: raftcore.RaftError) -> JSONResponse:
    return JSONResponse(str(error), status_of(error))
