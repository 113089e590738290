"""Reads the error messages that examples/core/PROTOCOL.md lists, for the tests in bad_input.py."""

import os
import re

PROTOCOL = os.path.join(
    os.path.dirname(os.path.abspath(__file__)), "../../../examples/core/PROTOCOL.md"
)


def listed(page):
    """Returns the HTTP status and a regular expression for each table row `| status | reason |` of
    the page. A <placeholder> in the reason matches any text."""
    rows = re.findall(r"^\| (\d{3}) \| `(.*)` \|$", page, re.MULTILINE)
    return [
        (int(status), re.compile(re.sub(r"<[^>]*>", ".+", re.escape(reason)), re.DOTALL))
        for status, reason in rows
    ]


with open(PROTOCOL, encoding="utf-8") as protocol:
    LISTED = listed(protocol.read())


def is_listed(status, reason):
    return any(status == s and pattern.fullmatch(reason) for s, pattern in LISTED)
