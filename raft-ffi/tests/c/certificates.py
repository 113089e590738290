"""Writes a certificate authority and a certificate for 127.0.0.1 into a folder, using openssl.

    python3 certificates.py FOLDER
"""

import subprocess
import sys
from pathlib import Path

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
COMMANDS = (
    f"req -x509 {NEW_KEY} -days 2 -subj /CN=authority -keyout authority.key -out authority.pem",
    f"req {NEW_KEY} -subj /CN=host -keyout host.key -out host.csr",
    "x509 -req -in host.csr -CA authority.pem -CAkey authority.key -CAcreateserial -days 2 "
    "-extfile names -out host.pem",
)

folder = Path(sys.argv[1])
folder.mkdir(parents=True, exist_ok=True)
(folder / "names").write_text("subjectAltName=IP:127.0.0.1")
for command in COMMANDS:
    subprocess.run(["openssl", *command.split()], cwd=folder, check=True)
