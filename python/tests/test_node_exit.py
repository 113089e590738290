"""Tests that a node outlives the main thread, and lets the process end."""

import gc
import subprocess
import sys
import textwrap
import threading

import pytest

from raftcore._worker import Worker

PRELUDE = """
import asyncio, atexit, os, threading, time
import raftcore

class Own:
    def load(self): return raftcore.MemoryStorage(voters=[1])
    def persist(self, ready): pass

def durable(): return raftcore.DurableStorage("data", voters=[1])

def make(kind, storage, apply=lambda entry: entry.data, snapshot=bytes):
    return kind(raftcore.Config(id=1), storage=storage, apply=apply, snapshot=snapshot,
                restore=id, snapshot_entries=4, tick_seconds=0.01)

def start(storage, **callbacks):
    from raftcore.threading import Node
    node = make(Node, storage, **callbacks).start()
    node.wait_for_leader()
    node.propose(b"first").result()
    return node

def use(node):
    for _ in range(20):
        node.propose(b"x").result()
    print("compacted", node.storage.first_index() > 10)
    node.close()

def after_main(call):
    threading.Thread(target=lambda: (threading.main_thread().join(), call())).start()
"""

storages = pytest.mark.parametrize("storage", ["Own()", "durable()"])


@pytest.fixture
def output(tmp_path):
    def run(program, prefix=""):
        command = [sys.executable, "-c", prefix + PRELUDE + textwrap.dedent(program)]
        done = subprocess.run(
            command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False
        )
        assert (done.returncode, done.stderr) == (0, "")
        return done.stdout

    return run


@storages
def test_a_node_writes_compacts_and_closes_after_the_main_thread(output, storage):
    assert output(f"node = start({storage}); after_main(lambda: use(node))") == "compacted True\n"


@storages
def test_a_node_is_imported_and_started_after_the_main_thread(output, storage):
    apply = "lambda entry: asyncio.to_thread(int)"
    assert output(f"after_main(lambda: use(start({storage}, apply={apply})))") == "compacted True\n"


@storages
def test_an_asyncio_node_starts_after_the_main_thread(output, storage):
    program = f"""
    async def serve():
        from raftcore.aio import Node
        async with make(Node, {storage}) as node:
            await node.wait_for_leader()
            for _ in range(20):
                await node.propose(b"x")
            print("compacted", node.storage.first_index() > 10)
    after_main(lambda: asyncio.run(serve()))
    """
    assert output(program) == "compacted True\n"


def test_an_asyncio_host_opens_backs_up_and_closes_after_the_main_thread(output):
    program = """
    import raftcore.aio
    async def serve():
        async with raftcore.aio.Host("data", id=1, members={1: "127.0.0.1:0"}, timeout=60) as host:
            group = await host.group(raftcore.ReplicatedObject())
            await group.backup("backup")
        print(os.path.exists("backup"))
    after_main(lambda: asyncio.run(serve()))
    """
    assert output(program) == "True\n"


def test_callbacks_use_to_thread_after_the_main_thread(output):
    program = """
    slow = lambda *entry: asyncio.to_thread(bytes)
    node = start(durable(), apply=slow, snapshot=slow)
    after_main(lambda: use(node))
    """
    assert output(program) == "compacted True\n"


def test_no_storage_call_runs_during_an_exit_handler_after_ctrl_c(output):
    program = """
    import signal, sys
    def handler():
        try:
            node.propose(b"late").result()
        except raftcore.StoppedError:
            print("stopped")
    def interrupt_the_exit():
        import concurrent.futures.thread as executors
        while not executors._shutdown:
            time.sleep(0.01)
        while not interrupted:
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            time.sleep(0.1)
    def interrupt(*_):
        if not interrupted:
            interrupted.append(True)
            raise KeyboardInterrupt
    node, interrupted = start(Own()), []
    atexit.register(handler)
    signal.signal(signal.SIGINT, interrupt)
    sys.unraisablehook = id
    from concurrent.futures import ThreadPoolExecutor
    ThreadPoolExecutor().submit(interrupt_the_exit)
    """
    assert output(program) == "stopped\n"


def test_importing_a_node_creates_no_lock_of_executors_that_eventlet_would_miss(output):
    program = """
    import sys, raftcore.aio, raftcore.threading
    print("concurrent.futures.thread" in sys.modules)
    """
    assert output(program) == "False\n"


def test_the_exit_hook_is_registered_once_even_if_ctrl_c_interrupts_the_first_start(output):
    program = """
        import sys
        from raftcore._worker import _stop_workers, run_in_new_worker

        class Interrupt:
            def find_spec(self, name, *_):
                if name == "concurrent.futures.thread":
                    sys.meta_path.remove(self)
                    raise KeyboardInterrupt

        hooks = []
        threading._register_atexit = lambda *call: hooks.append(call)
        sys.meta_path.insert(0, Interrupt())
        for _ in range(3):
            try:
                run_in_new_worker(int).result()
            except KeyboardInterrupt:
                print("interrupted")
        print(hooks.count((atexit.register, _stop_workers)))
    """
    assert output(program) == "interrupted\n1\n"


def test_a_node_starts_when_nothing_more_can_be_imported_as_after_chroot(output):
    program = """
    import sys, raftcore.threading
    sys.modules["concurrent.futures.thread"] = None
    use(start(durable()))
    """
    assert output(program) == "compacted True\n"


def test_no_storage_call_runs_during_an_exit_handler(output):
    program = """
    def persist(ready):
        if ready.entries:
            began.set()
            time.sleep(0.3)
            print("written")
    def handler():
        print("handler")
        try:
            node.propose(b"late").result()
        except raftcore.StoppedError:
            print("stopped")
        node.close()
    began, storage = threading.Event(), Own()
    node = start(storage)
    atexit.register(handler)
    storage.persist = persist
    node.propose(b"begun")
    began.wait()
    """
    assert output(program).split() == ["written", "handler", "stopped"]


@pytest.mark.parametrize(("seconds", "limit", "expected"), [(0.3, 60, "()"), (9999, 0.1, "(")])
def test_the_exit_waits_for_a_write_unless_it_hangs(output, seconds, limit, expected):
    program = f"""
    def persist(ready):
        if ready.entries:
            os.write(1, b"(")
            began.set()
            while worker._accepts_calls:
                time.sleep(0.01)
            time.sleep({seconds})
            os.write(1, b")")
    began, storage = threading.Event(), Own()
    node = start(storage)
    worker = node._node._log._thread
    raftcore._worker._EXIT_SECONDS = {limit}
    storage.persist = persist
    node.propose(b"begun")
    began.wait()
    node.propose(b"never written")
    """
    assert output(program) == expected


def test_the_exit_does_not_abort_while_apply_prints(output, monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    program = """
    def apply(entry):
        while entry.data == b"print":
            print("x" * 10_000)
            began.set()
    began = threading.Event()
    start(Own(), apply=apply).propose(b"print")
    began.wait()
    """
    assert output(program)


def test_the_exit_waits_for_a_thread_that_the_storage_has_started(output):
    program = """
    class Uploading(Own):
        def load(self):
            after_main(lambda: (time.sleep(0.3), print("uploaded")))
            return super().load()
    async def serve():
        from raftcore.aio import Node
        async with make(Node, Uploading()):
            pass
    asyncio.run(serve())
    """
    assert output(program) == "uploaded\n"


def test_a_kept_standard_stream_loses_no_line_at_the_exit(output, monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    prefix = "import atexit, sys; out = sys.stdout; atexit.register(lambda: print('end', file=out))"
    assert output("node = start(Own())", prefix) == "end\n"


@pytest.mark.parametrize("names", ["write flush", "write flush fileno encoding errors"])
def test_the_exit_accepts_a_standard_stream_of_another_class(output, names):
    program = f"""
    import sys
    from types import SimpleNamespace
    members = {{it: getattr(sys.stdout, it) for it in {names.split()}}}
    sys.stdout = sys.__stdout__ = SimpleNamespace(**members)
    node = start(Own())
    print("end")
    """
    assert output(program) == "end\n"


def test_a_worker_ends_when_its_owner_is_freed():
    owner = set()
    worker = Worker("test", owner)
    worker.start()
    thread = worker.submit(lambda _: threading.current_thread(), owner).result(60)
    del owner
    gc.collect()
    thread.join(60)
    assert not thread.is_alive()
