"""A replicated job queue: three processes, each of which takes commands from standard input.

Run `job_queue.py 1`, `job_queue.py 2` and `job_queue.py 3` in the same directory to form the group.
`push JOB` prints the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs.
For TLS, pass three more arguments: the CA certificate, certificate and key files.
"""

import sys
from contextlib import suppress

import raftcore


class Queue(raftcore.StateMachine):
    def __init__(self):
        self.jobs = {}

    def apply(self, command, at):
        if command.startswith(b"push "):
            if b"\n" in command:
                raise raftcore.Rejected("a job is one line")
            self.jobs[at.index] = command[5:]
            return b"%d" % at.index
        if command != b"pop":
            raise raftcore.Rejected("the commands are: push JOB, pop, list")
        if not self.jobs:
            raise raftcore.Rejected("no job")
        number = min(self.jobs)
        return b"%d %s" % (number, self.jobs.pop(number))

    def save(self):
        return b"".join(b"%d %s\n" % job for job in self.jobs.items())

    def restore(self, snapshot):
        jobs = [line.split(b" ", 1) for line in snapshot.split(b"\n")[:-1]]
        self.jobs = {int(number): job for number, job in jobs}


if len(sys.argv) not in (2, 5) or not sys.argv[1].isdecimal():
    sys.exit("usage: job_queue.py ID [AUTHORITY CERTIFICATE KEY]")
id = int(sys.argv[1])
members = {number: f"127.0.0.1:{7100 + number}" for number in (1, 2, 3)}
tls = raftcore.Tls(*sys.argv[2:]) if sys.argv[2:] else None
host = raftcore.Host(f"queue-{id}", id=id, members=members, tls=tls)
with suppress(KeyboardInterrupt), host:
    queue = host.group(Queue())
    for line in map(bytes.strip, sys.stdin.buffer):
        try:
            answer = queue.read(Queue.save) if line == b"list" else queue.propose(line)
        except raftcore.RaftError as error:
            answer = str(error).encode()
        sys.stdout.buffer.write(answer + b"\n")
        sys.stdout.flush()
