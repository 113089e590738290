"""The programs that the host's benchmarks start, and how each is built."""

import hashlib
import shutil
import subprocess
import sys
from collections.abc import Collection
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# Extend the import path for all scripts in this folder. Each of them imports this module first.
sys.path += [str(ROOT / folder) for folder in ("benches", "tools", "tests/support/python")]

import releases  # noqa: E402

BUILT = ROOT / "target" / "host-bench"
RELEASE = releases.LAST
"""The last release, with which the current host is compared."""
RELEASE_GROUPS = f"{RELEASE}-groups"
SLOW_SYNCS = BUILT / "slow-syncs"
PREFIX = BUILT / "prefix"
DEBIAN = BUILT / "debian"
NEW_LIBRAFT = "0.22.1"
NEW_LIBRAFT_SHA256 = "7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a"
PYTHON = ROOT / "target" / "python-env" / "bin" / "python"
IN_PYTHON = ROOT / "benches" / "python"
WORKER = [PYTHON, IN_PYTHON / "worker_load.py"]
PROGRAMS: dict[str, list[Path | str]] = {
    "floor": [BUILT / "floor"],
    "raftcore": [BUILT / "load"],
    "libraft": [BUILT / "libraft"],
    "libraft-0.22": [BUILT / "libraft-0.22"],
    "raftcore-c": [BUILT / "raftcore-c"],
    "raftcore-go": [BUILT / "raftcore-go"],
    "raftcore-python": [PYTHON, IN_PYTHON / "host_load.py"],
    "pysyncobj": [PYTHON, IN_PYTHON / "pysyncobj_load.py"],
    "dragonboat": [BUILT / "dragonboat"],
    "hashicorp": [BUILT / "hashicorp"],
    "raftcore-groups": [BUILT / "groups"],
    RELEASE: [BUILT / RELEASE],
    RELEASE_GROUPS: [BUILT / RELEASE_GROUPS],
}


def call(*command: object, cwd: Path = ROOT) -> None:
    subprocess.run([str(word) for word in command], cwd=cwd, check=True)


def build(names: Collection[str]) -> None:
    BUILT.mkdir(parents=True, exist_ok=True)
    if RELEASE in names:
        build_example(releases.sources(RELEASE), "load", RELEASE)
    if RELEASE_GROUPS in names:
        build_groups_on_release()
    if "raftcore" in names:
        build_example(ROOT, "load", "load")
    if "raftcore-groups" in names:
        build_example(ROOT, "groups", "groups")
    if "floor" in names:
        call("cc", "-O2", "-o", BUILT / "floor", HERE / "floor.c", "-lpthread")
    if "libraft" in names:
        build_libraft()
    if "libraft-0.22" in names:
        build_new_libraft()
    if "slow-syncs" in names:
        call("cc", "-O2", "-Wall", "-o", SLOW_SYNCS, HERE / "slow_syncs.c", "-lpthread")
    if {"raftcore-c", "raftcore-go"} & set(names):
        install_library()
    if "raftcore-c" in names:
        build_for_c()
    if "raftcore-go" in names:
        build_for_go()
    if "raftcore-python" in names:
        call("tools/python-env")
    if "pysyncobj" in names:
        call("tools/python-env", "tools")
        options = ["--quiet", "--disable-pip-version-check", "--require-hashes"]
        call(PYTHON, "-m", "pip", "install", *options, "-r", IN_PYTHON / "requirements.txt")
    for name in {"dragonboat", "hashicorp"} & set(names):
        call("go", "build", "-o", BUILT / name, f"./{name}", cwd=HERE / "go")


def install_library() -> None:
    """Builds the optimised C library and the tool, and installs them into `PREFIX`."""
    call("make", "--silent", "lib")
    call("env", f"PREFIX={PREFIX}", "tools/install")


def build_rocksdb_store(prefix: Path) -> Path:
    """Builds examples/host/store-rocksdb on the library that is installed in `prefix`, and returns
    the program. Each prefix has its own build folder, because CMake caches the library's place."""
    folder = BUILT / "store-rocksdb" / hashlib.sha256(bytes(prefix)).hexdigest()[:8]
    options = [f"-DCMAKE_PREFIX_PATH={prefix}", "-DCMAKE_BUILD_TYPE=Release", "--log-level=WARNING"]
    call("cmake", "-S", "examples/host/store-rocksdb", "-B", folder, *options)
    call("cmake", "--build", folder, "--target", "store")
    return folder / "store"


def build_rocksdb_shards(prefix: Path) -> Path:
    """Builds large_shards.cpp with the state machine of that example, and returns the program."""
    BUILT.mkdir(parents=True, exist_ok=True)
    example, program = ROOT / "examples/host/store-rocksdb", BUILT / "large-shards"
    options = ["-std=c++23", "-O2", "-Wall", "-Wextra", f"-I{example}", f"-I{prefix}/include"]
    sources = [HERE / "large_shards.cpp", example / "store.cpp"]
    call("c++", *options, "-o", program, *sources, f"-L{prefix}/lib", "-lraftcore", "-lrocksdb")
    return program


def build_example(tree: Path, example: str, name: str) -> None:
    """Builds an example of the source tree `tree`, and copies the executable to `name`. The copy is
    needed because all source trees share one cargo target folder."""
    target = ROOT / "target"
    options = ["--release", "--locked", "--quiet", "--workspace", "--target-dir", target]
    call("cargo", "build", *options, "--example", example, cwd=tree)
    shutil.copy(target / "release" / "examples" / example, BUILT / name)


def build_groups_on_release() -> None:
    """Builds this tree's groups.rs on the last release, so that both get the same load. The file
    becomes a further example in a copy of the release's sources."""
    tree = BUILT / "release"
    shutil.rmtree(tree, ignore_errors=True)
    # The copies keep their modification times, so cargo compiles only what has changed.
    shutil.copytree(releases.sources(RELEASE), tree, symlinks=True)
    examples = tree / "raft-host" / "examples"
    examples.mkdir(exist_ok=True)
    shutil.copy2(HERE / "groups.rs", examples / "current_groups.rs")
    build_example(tree, "current_groups", RELEASE_GROUPS)


def build_for_c() -> None:
    options = ["-O2", "-Wall", "-Wextra", f"-I{PREFIX}/include", "-o", BUILT / "raftcore-c"]
    libraries = [PREFIX / "lib" / "libraftcore.a", "-lpthread", "-ldl", "-lm"]
    call("cc", *options, HERE / "raftcore_c.c", *libraries)


def build_for_go() -> None:
    # Force a relink: Go does not notice that the C library has changed.
    (BUILT / "raftcore-go").unlink(missing_ok=True)
    call(
        "env",
        f"PKG_CONFIG_PATH={PREFIX}/lib/pkgconfig",
        "go",
        "build",
        "-tags",
        "raftcore_static",
        "-o",
        BUILT / "raftcore-go",
        "./raftcore",
        cwd=HERE / "go",
    )


def unpack_debian_packages() -> None:
    if not DEBIAN.exists():
        packages = BUILT / "packages"
        packages.mkdir(exist_ok=True)
        call("apt-get", "download", "libraft-dev", "libraft2", "libuv1-dev", cwd=packages)
        for package in packages.glob("*.deb"):
            call("dpkg", "-x", package, DEBIAN)


def build_libraft() -> None:
    """Builds the contender on libraft 0.15, which is the package of Debian 12."""
    unpack_debian_packages()
    library = next(DEBIAN.rglob("libraft.so.2"))
    options = ["-O2", "-DVERSION=15", f"-I{DEBIAN}/usr/include", "-o", BUILT / "libraft"]
    libraries = [library, "-l:libuv.so.1", "-lm", f"-Wl,-rpath,{library.parent}"]
    call("cc", *options, HERE / "libraft.c", *libraries)


def debian_mirror() -> str:
    """The address from which this machine gets Debian's packages."""
    command = ["apt-get", "--print-uris", "download", "libraft-dev"]
    return subprocess.check_output(command, text=True).lstrip("'").partition("/pool/")[0]


def new_libraft_sources() -> Path:
    """Fetches the sources of libraft from Debian 13, whose binary package needs a newer glibc than
    Debian 12 has. apt gets a list of sources of its own, so the machine's is not changed."""
    apt = BUILT / "trixie"
    tree, archive = apt / f"raft-{NEW_LIBRAFT}", apt / f"raft_{NEW_LIBRAFT}.orig.tar.gz"
    if not tree.exists():
        (apt / "lists" / "partial").mkdir(parents=True, exist_ok=True)
        (apt / "sources.list").write_text(f"deb-src {debian_mirror()} trixie main\n")
        folders = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "none"}
        folders |= {"State::Lists": "lists", "Cache": "."}
        options = [f"--option=Dir::{key}={apt / name}" for key, name in folders.items()]
        call("apt-get", "-qq", *options, "update")
        call("apt-get", "-qq", *options, "source", "--download-only", "raft", cwd=apt)
        if hashlib.sha256(archive.read_bytes()).hexdigest() != NEW_LIBRAFT_SHA256:
            raise SystemExit(f"{archive} has the wrong checksum")
        call("tar", "-xf", archive, cwd=apt)
    return tree


def build_new_libraft() -> None:
    """Builds the contender together with libraft's sources. The header and the definitions are
    those that libraft's `configure` would write, which saves installing the autotools."""
    unpack_debian_packages()
    tree = new_libraft_sources()
    header = (tree / "include" / "raft.h.in").read_text()
    (tree / "include" / "raft.h").write_text(header.replace("@enable_v0@", "yes"))
    defined = ["_GNU_SOURCE", "V0_ENABLED", "HAVE_LINUX_AIO_ABI_H", "HAVE_LINUX_IO_URING_H"]
    options = ["-O2", "-DNDEBUG", "-DVERSION=22", *(f"-D{name}" for name in defined)]
    options += [f"-I{tree}/include", f"-I{DEBIAN}/usr/include"]
    sources = [HERE / "libraft.c", *sorted(tree.glob("src/*.c"))]
    call("cc", *options, "-o", BUILT / "libraft-0.22", *sources, "-l:libuv.so.1", "-lm")
