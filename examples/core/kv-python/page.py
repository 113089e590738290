"""GET /_/: a web page that shows the cluster's status.

This node fetches the other members' status for the browser.
"""

from pathlib import Path

import aiohttp
import status
from aiohttp import web
from codec import Member
from membership import is_member
from options import node_id
from requests import Refused, not_now

lazy from node import Node

PATIENCE_SECONDS = 1.0
NO_PAGE = b"Copy examples/core/kv-go/page.html from raftcore beside main.py, and restart.\n"


def read_page() -> bytes:
    """Return the status page. A copy of this folder also runs without it."""
    for name in ("page.html", "../kv-go/page.html"):
        if (path := Path(__file__).parent / name).exists():
            return path.read_bytes()
    return NO_PAGE


PAGE = read_page()


def reply() -> web.Response:
    headers = {"Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-cache"}
    return web.Response(body=PAGE, headers=headers)


async def ask(node: Node, member: Member) -> web.Response:
    peers, said = node.peers, "nothing"
    try:
        async with peers.session.get(
            f"{member.url}/status",
            headers=peers.headers(member.id),
            allow_redirects=False,
            timeout=aiohttp.ClientTimeout(total=PATIENCE_SECONDS),
        ) as answer:
            if answer.status == 200:
                found = await answer.read()
                return web.Response(body=found, content_type="application/json")
            said = str(answer.status)
    except aiohttp.ClientError, TimeoutError, OSError:
        pass
    raise not_now(f"node {member.id} answers {said}")


async def reply_of(node: Node, of: str | None) -> web.Response:
    """Respond with the status of the member whose id is `of`, or of this node if `of` is None."""
    id_ = node.options.id if of is None else node_id(of)
    if id_ is None:
        raise Refused(400, "of= is not a node id")
    if id_ == node.options.id:
        return status.reply(node)
    if not is_member(node.members, id_):
        raise Refused(404, f"no member has the id {id_}")
    return await ask(node, node.members[id_])
