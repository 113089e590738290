"""Hosts at process exit, on signals and after forks. Each case runs in its own interpreter."""

import os
import signal
import subprocess
import sys
import textwrap
import time

import pytest

PROGRAM = """
import os, signal, sys, threading, time
import raftcore

class Sum(raftcore.StateMachine):
    def __init__(self):
        self.sum = 0
    def apply(self, command, at):
        if command == "loop":
            while True:
                pass
        if command == "sleep":
            time.sleep(1000)
        if command == "exit":
            sys.exit(3)
        self.sum += command
        return self.sum
    def save(self):
        return self.sum
    def restore(self, snapshot):
        self.sum = snapshot

def start(members={1: "127.0.0.1:0"}, **options):
    host = raftcore.Host(sys.argv[1], id=1, members=members, **options)
    return host, host.group(Sum())

"""


def run(tmp_path, program, seconds=60, prefix=""):
    """Run the program to completion, within the timeout."""
    command = [
        sys.executable,
        "-X",
        "dev",
        "-c",
        prefix + PROGRAM + textwrap.dedent(program),
        tmp_path / "1",
    ]
    return subprocess.run(
        command, cwd=tmp_path, capture_output=True, text=True, timeout=seconds, check=False
    )


def test_a_host_opens_under_a_debugger_that_reads_local_variables(tmp_path):
    program = """
        def trace(frame, event, argument):
            frame.f_locals
            return trace
        sys.settrace(trace)
        start()[0].close()
    """
    result = run(tmp_path, program)
    assert result.returncode == 0, result.stderr


def test_an_unclosed_host_is_closed_at_exit(tmp_path):
    program = "host, group = start()\nprint(group.propose(5))"
    for total in (5, 10):
        result = run(tmp_path, program)
        assert (result.returncode, result.stdout) == (0, f"{total}\n"), result.stderr


def test_hosts_close_after_the_exit_handlers_if_all_imports_are_lazy(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHON_LAZY_IMPORTS", "all")
    program = """
        import atexit
        atexit.register(lambda: print(group.propose(2), raftcore.NotLeader.__module__))
        host, group = start()
        group.propose(5)
    """
    result = run(tmp_path, program)
    assert (result.returncode, result.stdout) == (0, "7 raftcore\n"), result.stderr


def test_hosts_close_after_an_exit_handler_that_precedes_the_lazy_import(tmp_path):
    program = """if True:
        import atexit
        import raftcore

        atexit.register(lambda: print(group.propose(2)))

        class Echo(raftcore.StateMachine):
            apply = save = restore = lambda self, value=0, at=None: value

        group = raftcore.Host("data", id=1, members={1: "127.0.0.1:0"}).group(Echo())
    """
    command = [sys.executable, "-X", "lazy_imports=all", "-X", "dev", "-c", program]
    result = subprocess.run(
        command, cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False
    )
    assert (result.returncode, result.stdout, result.stderr) == (0, "2\n", "")


def test_opening_a_host_imports_logging_before_a_host_thread_needs_it(tmp_path):
    program = """
        with raftcore.Host(sys.argv[1], id=1, members={1: "127.0.0.1:0"}):
            print("logging" in sys.modules)
    """
    assert run(tmp_path, program).stdout == "True\n"


def test_a_garbage_collected_host_is_closed_with_a_warning(tmp_path):
    program = """
        group = start()[1]
        print(group.propose(1))  # the group keeps its host alive
        del group
        with start()[0]:  # the data folder is no longer locked
            pass
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stdout) == (0, "1\n"), result.stderr
    assert "ResourceWarning: unclosed <Host 1" in result.stderr


@pytest.mark.parametrize("threads", ["daemon=True", "daemon=False"])
def test_threads_with_pending_calls_do_not_block_the_exit(tmp_path, threads):
    program = f"""
        host, group = start(timeout=2)
        def call():
            try:
                while True:
                    group.propose(1)
            except raftcore.RaftError as error:
                pass
        threading.Thread(target=call, {threads}).start()
        time.sleep(0.5)
        if "{threads}" == "daemon=False":
            host.close()
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stderr) == (0, "")


@pytest.mark.parametrize("command", ["loop", "sleep"])
def test_a_hung_state_machine_does_not_block_the_exit(tmp_path, command):
    program = f"""
        host, group = start(timeout=3)
        group.propose(1, timeout=20)
        try:
            group.propose("{command}")
        except raftcore.OutcomeUnknown as error:
            print("unknown", flush=True)
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stdout) == (0, "unknown\n"), result.stderr
    assert "the host is not closed yet: a state machine, " in result.stderr


# A program whose state machine keeps running during interpreter shutdown. The finaliser of its
# class `Slow` makes the shutdown last longer.
EXIT_DURING = """
    import atexit, contextlib
    signal.signal(signal.SIGINT, signal.default_int_handler)
    class Slow:
        def __del__(self, sleep=time.sleep):
            sleep(0.1)
    def work(*arguments):
        has_begun.set()
        while True:
            {work}
    def call():
        with contextlib.suppress(raftcore.RaftError):
            {call}
    has_begun, slow, file = threading.Event(), Slow(), open("file", "w")
    file.write("flushed")
    host, group = start()
    group.propose(1)
    Sum.save = work
    threading.Thread(target=call, daemon=True).start()
    has_begun.wait()
    {before_exit}
    sys.exit(7)
"""
SLEEP = "time.sleep(0.001)"
EARLY_HANDLER = "import atexit; atexit.register(print, 'cleaned up')\n"


def test_an_exit_during_a_slow_snapshot_still_runs_the_programs_cleanup(tmp_path):
    program = EXIT_DURING.format(call="group.snapshot()", work=SLEEP, before_exit="")
    result = run(tmp_path, program, prefix=EARLY_HANDLER)
    assert (result.returncode, result.stdout) == (7, "cleaned up\n"), result.stderr
    assert (tmp_path / "file").read_text() == "flushed"


@pytest.mark.parametrize(
    ("call", "work"),
    [
        ("group.snapshot()", SLEEP),
        ("group.read(work)", "print(end='.', file=sys.stderr, flush=True)"),
    ],
)
def test_ctrl_c_while_a_host_closes_at_shutdown_exits_cleanly(tmp_path, monkeypatch, call, work):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    interrupt = """
    def interrupt():
        while not host._native.is_closed:
            time.sleep(0.001)
        os.kill(os.getpid(), signal.SIGINT)
    threading.Thread(target=interrupt, daemon=True).start()
    """
    program = EXIT_DURING.format(call=call, work=work, before_exit=interrupt)
    result = run(tmp_path, program, prefix=EARLY_HANDLER)
    assert (result.returncode, result.stdout) == (7, "cleaned up\n"), result.stderr
    assert (tmp_path / "file").read_text() == "flushed"


@pytest.mark.parametrize("held", ["Sum._raftcore_codec = Codec()", "command = 'fail'"])
def test_open_files_are_flushed_at_exit_although_a_group_holds_python_objects(tmp_path, held):
    program = f"""
        import contextlib
        class Codec(raftcore.Codec):
            def encode(self, value):
                return None
        file, command = open("file", "w"), 1
        file.write("flushed")
        {held}
        host, group = start()
        with contextlib.suppress(raftcore.OutcomeUnknown):
            group.propose(command)
        """
    assert run(tmp_path, program).returncode == 0
    assert (tmp_path / "file").read_text() == "flushed"


def test_the_process_exits_cleanly_while_a_daemon_thread_is_encoding(tmp_path):
    program = """
        class Codec(raftcore.Codec):
            def encode(self, value):
                has_begun.set()
                while True:
                    time.sleep(0.001)
        class Slow:
            def __del__(self, sleep=time.sleep):
                sleep(0.1)
        Sum._raftcore_codec, has_begun, sys.slow = Codec(), threading.Event(), Slow()
        host, group = start()
        threading.Thread(target=group.propose, args=(object(),), daemon=True).start()
        has_begun.wait()
        """
    result = run(tmp_path, program)
    assert result.returncode == 0, result.stderr


def test_a_host_can_be_opened_at_exit_after_raftcores_exit_handler_has_run(tmp_path):
    prefix = "import atexit; atexit.register(lambda: last_words())\n"
    program = """
        def last_words():
            host, group = start()
            with host:
                print(group.propose(2))
        """
    result = run(tmp_path, program, prefix=prefix)
    assert (result.stdout, result.stderr) == ("2\n", "")


DURING_CLOSE = {
    "metrics": "threading.Timer(0.2, use, [host.metrics]).start()",
    "second close": "threading.Timer(0.2, use, [host.close]).start()",
    "signal handler": "signal.signal(signal.SIGALRM, lambda *_: use(host.close)); "
    "signal.setitimer(signal.ITIMER_REAL, 0.2)",
}


@pytest.mark.parametrize("user", DURING_CLOSE)
def test_a_host_that_is_used_while_it_closes_does_not_deadlock(tmp_path, user):
    program = f"""
        inside, may_return = threading.Event(), threading.Event()
        def use(call):
            threading.Timer(0.1, may_return.set).start()
            try:
                call()
            except raftcore.ClosedError:
                pass
        class Held(Sum):
            def apply(self, command, at):
                inside.set()
                may_return.wait()
        def propose():
            try:
                held.propose(1)
            except raftcore.OutcomeUnknown:
                pass
        host = start(timeout=50)[0]
        held = host.group(Held(), id=2)
        threading.Thread(target=propose).start()
        inside.wait()
        {DURING_CLOSE[user]}
        host.close()
        start()[0].close()  # the data folder is no longer locked
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stderr) == (0, "")


def test_waiting_for_initial_members_warns_even_if_logging_is_not_configured(tmp_path):
    program = """
        told = threading.Event()
        members = {1: "127.0.0.1:0", 2: "127.0.0.1:1", 3: "127.0.0.1:2"}
        host, group = start(members, on_event=lambda event: event.kind == "waits" and told.set())
        told.wait()
        host.close()
        """
    assert "waits for hosts [2, 3]" in run(tmp_path, program).stderr


def test_a_forked_worker_holds_neither_the_hosts_port_nor_its_folder_lock(tmp_path):
    program = """
        import warnings
        warnings.simplefilter("ignore", DeprecationWarning)
        host, group = start()
        address = host.address
        (runs, says_so), (ends, keeps) = os.pipe(), os.pipe()
        if not (worker := os.fork()):
            os.close(keeps)
            os.write(says_so, b"x")
            os.read(ends, 1)
            os._exit(0)
        os.read(runs, 1)
        host.close()
        start({1: address})[0].close()
        os.close(keeps)
        os.waitpid(worker, 0)
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stderr) == (0, "")


def test_an_exit_in_apply_stops_the_member_and_not_the_program(tmp_path):
    program = """
        host, group = start()
        try:
            group.propose("exit")
        except raftcore.OutcomeUnknown as error:
            print(repr(error.__cause__))
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stdout) == (0, "SystemExit(3)\n"), result.stderr


def test_after_a_fork_calls_fail_in_the_child_and_work_in_the_parent(tmp_path):
    program = """
        import warnings
        warnings.simplefilter("ignore", DeprecationWarning)
        host, group = start()
        group.propose(1)
        child = os.fork()
        if not child:
            calls = (
                lambda: group.propose(1), lambda: group.read(len), group.status, host.metrics,
                lambda: host.group(Sum(), id=2), group.session,
            )
            for call in calls:
                try:
                    call()
                except raftcore.ForkedError as error:
                    pass
                else:
                    os._exit(1)
            host.close()
            sys.exit(7)
        print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), group.propose(1))
        """
    result = run(tmp_path, program)
    assert result.stdout == "7 2\n", result.stderr


FORKS = """
import asyncio, contextlib, warnings
from raftcore import aio
warnings.simplefilter("ignore", DeprecationWarning)

def exit_code(child):  # A child that hangs is killed.
    signal.signal(signal.SIGALRM, lambda *_: os.kill(child, signal.SIGKILL))
    signal.alarm(20)
    status = os.waitpid(child, 0)[1]
    signal.alarm(0)
    time.sleep(0.0005)  # Other threads run before the next fork.
    return os.waitstatus_to_exitcode(status)
"""


def test_children_that_are_forked_during_reads_do_not_hang(tmp_path):
    program = """
        async def read():
            async with aio.Host(sys.argv[1], id=1, members={1: "127.0.0.1:0"}) as host:
                group = await host.group(Sum())
                while not is_done.is_set():
                    await asyncio.gather(*(group.read(Sum.save) for _ in range(200)))
                    has_begun.set()
        has_begun, is_done = threading.Event(), threading.Event()
        threading.Thread(target=lambda: asyncio.run(read(), debug=False)).start()
        has_begun.wait()
        print(any(exit_code(os.fork() or os._exit(0)) for _ in range(500)))
        is_done.set()
        """
    result = run(tmp_path, program, prefix=FORKS)
    assert result.stdout == "False\n", result.stderr


def test_a_fork_handler_registered_before_the_import_does_not_deadlock(tmp_path):
    program = """
        host, group = start()
        print(exit_code(os.fork() or os._exit(0)), group.propose(1))
        """
    hook = "import os; os.register_at_fork(after_in_child=lambda: group.propose(1))\n"
    result = run(tmp_path, program, prefix=hook + FORKS)
    assert result.stdout == "0 1\n", result.stderr
    assert "ForkedError" in result.stderr


def test_a_forked_child_can_exit_the_parents_async_with_block_and_open_its_own_host(tmp_path):
    program = """
        async def use(host):
            async with host:
                return await (await host.group(Sum())).propose(5)
        async def main():
            async with aio.Host(sys.argv[1], id=1, members=members) as host:
                group = await host.group(Sum())
                if not (child := os.fork()):
                    return None
                print(exit_code(child), await group.propose(1), flush=True)
        parent, members = os.getpid(), {1: "127.0.0.1:0"}
        own = aio.Host("own", id=1, members=members)
        with contextlib.closing(asyncio.SelectorEventLoop(selectors.PollSelector())) as loop:
            loop.run_until_complete(main())
        if os.getpid() != parent:
            sys.exit(asyncio.run(use(own)))
        """
    result = run(tmp_path, program, prefix="import selectors\n" + FORKS)
    assert result.stdout == "5 1\n", result.stderr


def test_a_child_forked_in_a_callback_exits_when_the_callback_returns(tmp_path):
    program = """
        host, group = start()
        print(exit_code(group.read(lambda _: os.fork())), group.propose(1))
        """
    result = run(tmp_path, program, prefix=FORKS)
    assert result.stdout == "1 1\n", result.stderr


def test_a_forked_child_cannot_write_to_its_parents_snapshot_file(tmp_path):
    program = """
        def save_to(self, file):
            if not (child := os.fork()):
                signal.alarm(20)
                try:
                    while True:
                        file.write(bytes(1 << 20))
                except raftcore.ForkedError:
                    os._exit(3)
            print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
            file.write(b"state")
        Sum.save_to, Sum.restore_from = save_to, lambda self, file: None
        host, group = start(timeout=50)
        group.propose(1)
        group.snapshot()
        """
    result = run(tmp_path, program, prefix=FORKS)
    assert result.stdout == "3\n", result.stderr


@pytest.mark.parametrize(
    "call", ["group.propose(1)", "group.read(len)", "group.add_member(2, 'x:1')", "group.session()"]
)
def test_ctrl_c_interrupts_a_call_that_waits(tmp_path, call):
    program = f"""
        # A process that a shell starts in the background ignores the signal.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        host, group = start({{1: "127.0.0.1:0", 2: "127.0.0.1:1"}}, timeout=3600)
        threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
        try:
            {call}
        except KeyboardInterrupt:
            print("interrupted")
        """
    result = run(tmp_path, program)
    assert (result.returncode, result.stdout) == (0, "interrupted\n"), result.stderr


def test_sigterm_during_a_blocking_call_exits_immediately(tmp_path):
    program = 'start({1: "127.0.0.1:0", 2: "127.0.0.1:1"}, timeout=120)[1].propose(1)'
    command = [sys.executable, "-c", PROGRAM + program, tmp_path / "1"]
    process = subprocess.Popen(command, cwd=tmp_path)
    time.sleep(1)
    os.kill(process.pid, signal.SIGTERM)
    assert process.wait(60) == -signal.SIGTERM


# A module that opens a host while it is imported, and whose state machine can import it in turn.
APP = """
import asyncio, os, sys, threading, time
import raftcore, raftcore.aio

class Machine(raftcore.StateMachine):
    def apply(self, command, at):
        import app
    def save(self):
        return 1
    def restore(self, snapshot):
        {restore}

def exit_at_a_warning(event):
    if event.kind == "warning":
        threading.Timer(0.1, os._exit, [0]).start()

options = dict(id=1, members={{1: "127.0.0.1:0"}}, timeout=60, on_event=exit_at_a_warning)
{body}
"""


def import_app(tmp_path, body, restore="import app"):
    """Take a snapshot, and then import a module that runs `body`."""
    (tmp_path / "app.py").write_text(APP.format(body=textwrap.dedent(body), restore=restore))
    program = """
        host, group = start()
        group.propose(1)
        group.snapshot()
        host.close()
        import app
    """
    return run(tmp_path, program, seconds=30)


def test_opening_a_group_fails_if_its_restore_waits_for_the_callers_import(tmp_path):
    result = import_app(tmp_path, "raftcore.Host(sys.argv[1], **options).group(Machine())")
    assert "ImportError: a thread waits for the import of 'app'" in result.stderr


def test_a_slow_restore_succeeds_while_another_thread_waits_for_the_callers_import(tmp_path):
    body = """
        threading.Thread(target=__import__, args=["app"]).start()
        raftcore.Host(sys.argv[1], **options).group(Machine())
    """
    result = import_app(tmp_path, body, restore="time.sleep(0.2)")
    assert result.returncode == 0, result.stderr


WAITS_FOR_IMPORT = {
    "apply": "raftcore.Host('other', **options).group(Machine()).propose(1)",
    "restore with asyncio": """
        async def main():
            async with raftcore.aio.Host(sys.argv[1], **options) as host:
                await host.group(Machine())
        asyncio.run(main())
    """,
}


@pytest.mark.parametrize("case", WAITS_FOR_IMPORT)
def test_the_host_warns_of_a_callback_that_waits_for_an_import(tmp_path, case):
    result = import_app(tmp_path, WAITS_FOR_IMPORT[case])
    assert "a thread waits for the import of 'app'" in result.stderr


def test_codecs_need_no_pydantic_if_a_filter_makes_every_import_eager(tmp_path):
    program = """
        sys.modules["pydantic"] = sys.modules["pydantic_core"] = None
        sys.set_lazy_imports_filter(lambda *_: False)
        import raftcore.codecs
    """
    result = run(tmp_path, program)
    assert result.returncode == 0, result.stderr


STREAM_TAKERS = {
    "host": ("", "host, group = start()"),
    "mailbox": ("", "mailbox = raftcore._raftcore._Mailbox()"),
    "node": (
        "from raftcore.threading import Node; storage = raftcore.MemoryStorage(voters=[1])",
        "node = Node(raftcore.Config(id=1), storage=storage, apply=len).start()",
    ),
    "tool": ("from raftcore._tool import main; sys.argv[1:] = ['--version']", "main()"),
    "backup": ("host, group = start(); group.propose(1)", "group.backup('backup')"),
    "restore": (
        "host, group = start(); group.propose(1); group.backup('backup')",
        "raftcore.restore_backup('backup', 'new', id=1, members={1: '127.0.0.1:0'})",
    ),
    "owner": ("host, group = start()", "sharing = raftcore.share(group, 'socket')"),
    "worker": (
        "host, group = start(); sharing = raftcore.share(group, 'socket')\n"
        "worker = raftcore.connect('socket')",
        "worker.propose(1)",
    ),
    "accepted worker": (
        "host, group = start(); sharing = raftcore.share(group, 'socket')\n"
        "import socket; link = socket.socket(socket.AF_UNIX)",
        "link.connect('socket')\nwhile not os.path.exists('/proc/self/fd/2'): time.sleep(0.01)",
    ),
}


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize("taker", STREAM_TAKERS)
def test_no_file_or_socket_takes_the_place_of_a_closed_standard_stream(tmp_path, taker):
    prepare, act = STREAM_TAKERS[taker]
    check = "print(*(os.path.realpath(f'/proc/self/fd/{it}') for it in range(3)), file=out)"
    steps = [prepare, "out = open(os.dup(1), 'w')", "os.closerange(0, 3)", act, check]
    result = run(tmp_path, "\n".join([*steps, "out.close()", "os._exit(0)"]))
    assert result.stdout.split() == ["/dev/null"] * 3, result.stderr
