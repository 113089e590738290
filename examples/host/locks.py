"""A lock service with leases. Start `locks.py ID HTTP_PORT ADDRESS...` once for each address.

`tools/python-env` installs its dependencies. To take a lock:
`curl -X PUT -H 'Idempotency-Key: 1' 'http://127.0.0.1:8001/locks/door?owner=ann&seconds=30'`"""

import argparse
import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated, BinaryIO

import uvicorn
from fastapi import FastAPI, Header, Query, Request
from fastapi.responses import JSONResponse, PlainTextResponse, Response
from timers import Timers

import raftcore
from raftcore import aio
from raftcore.codecs import MsgspecCodec

RequestId = Annotated[str, Header(alias="Idempotency-Key")]
Seconds = Annotated[float, Query(gt=0, le=3600)]
Index = Annotated[int | None, Query(ge=0, lt=2**64)]


@dataclass(frozen=True)
class Hold:
    name: str
    owner: str
    seconds: float | None  # The lease duration; None releases the lock.


@dataclass(frozen=True)
class Lease:
    owner: str
    token: tuple[int, int]  # Grows with each new holder, so a resource can fence off earlier ones.
    expires: float


class Locks(raftcore.StateMachine, codec=MsgspecCodec(Hold, Lease)):
    def __init__(self) -> None:
        self.restore({})

    def apply(self, command: Hold, at: raftcore.At) -> Lease | None:
        held = self.leases.get(command.name)
        if held and held.owner != command.owner:
            raise raftcore.Rejected(f"{held.owner} holds the lock")
        if command.seconds is None:
            return self.leases.pop(command.name)
        token = held.token if held else (at.term, at.index)
        self.leases.set(command.name, Lease(command.owner, token, at.time + command.seconds))
        return self.leases.get(command.name)

    def next_deadline(self) -> float | None:
        return self.leases.earliest()

    def on_deadline(self, at: raftcore.At) -> None:
        self.leases.pop_due(at.time)

    def save(self) -> dict[str, Lease]:
        return self.leases.save()

    def restore(self, snapshot: dict[str, Lease]) -> None:
        self.leases: Timers[Lease] = Timers(snapshot, lambda lease: lease.expires)

    def freeze(self) -> Callable[[BinaryIO], object]:
        """Let commands go on during a snapshot. A shallow copy will do: no Lease ever changes."""
        copy = Locks()
        copy.restore(self.save())
        return copy.save_to

    freeze_digest = freeze  # The same during a check.


def service(host: aio.Host, group: aio.Group[Locks]) -> FastAPI:
    app = FastAPI()

    @app.put("/locks/{name}")
    async def acquire(name: str, owner: str, seconds: Seconds, request: RequestId) -> Lease | None:
        """Take or renew a lock. After status 503, repeat the request on any member."""
        return await group.propose_once(request, Hold(name, owner, seconds))

    @app.delete("/locks/{name}")
    async def release(name: str, owner: str, request: RequestId) -> Lease | None:
        return await group.propose_once(request, Hold(name, owner, None))

    @app.get("/locks/{name}")
    async def watch(name: str, after: Index = None) -> dict[str, int | Lease | None]:
        """Return a lock's state. If `after` is the command index from an earlier response, first
        wait until a later command is applied."""
        if after is not None:
            with suppress(raftcore.NotAccepted):
                await group.wait_for_newer(after, timeout=30)
        index = await group.barrier()
        lease = await group.local(index).read(lambda locks: locks.leases.get(name))
        return {"index": index, "lease": lease}

    @app.get("/readyz")
    async def ready() -> Response:
        status = group.status()
        return Response(status.to_json(), 200 if status.is_ready else 503, None, "application/json")

    @app.get("/metrics")
    async def metrics() -> Response:
        return PlainTextResponse(host.metrics())

    @app.exception_handler(raftcore.RaftError)
    async def failed(request: Request, error: raftcore.RaftError) -> Response:
        code = {raftcore.Rejected: 409, raftcore.UsageError: 422}.get(type(error), 503)
        return JSONResponse({"detail": str(error)}, code)

    return app


async def main(id: int, port: int, addresses: list[str]) -> None:
    members = dict(enumerate(addresses, 1))
    async with aio.Host(f"locks-{id}", id=id, members=members, verify_interval=60) as host:
        app = service(host, await host.group(Locks()))
        await uvicorn.Server(uvicorn.Config(app, port=port, timeout_graceful_shutdown=1)).serve()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("id", type=int)
    parser.add_argument("port", type=int)
    parser.add_argument("addresses", nargs="+")
    with suppress(KeyboardInterrupt):
        asyncio.run(main(**vars(parser.parse_args())))
