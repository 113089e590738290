"""The programs that the host's benchmarks start, and how each is built."""

import shutil
import subprocess
import sys
from collections.abc import Collection
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# Extend the import path for all scripts in this folder. Each of them imports this module first.
sys.path += [str(ROOT / folder) for folder in ("benches", "tools", "tests/support/python")]

BUILT = ROOT / "target" / "host-bench"
RELEASE = "0.1.1"
"""The earlier raftcore release that the current host is compared with. The results for that release
are not published."""
PROGRAMS: dict[str, list[Path | str]] = {
    "floor": [BUILT / "floor"],
    "raftcore": [BUILT / "load"],
    "libraft": [BUILT / "libraft"],
    "raftcore-go": [BUILT / "raftcore-go"],
    "raftcore-python": [
        ROOT / "target" / "python-env" / "bin" / "python",
        ROOT / "benches" / "python" / "host_load.py",
    ],
    "dragonboat": [BUILT / "dragonboat"],
    "hashicorp": [BUILT / "hashicorp"],
    "raftcore-groups": [BUILT / "groups"],
    RELEASE: [BUILT / RELEASE],
}


def call(*command: object, cwd: Path = ROOT) -> None:
    subprocess.run([str(word) for word in command], cwd=cwd, check=True)


def build(names: Collection[str]) -> None:
    BUILT.mkdir(parents=True, exist_ok=True)
    if RELEASE in names:
        build_example(release_sources(), "load", RELEASE)
    if "raftcore" in names:
        build_example(ROOT, "load", "load")
    if "raftcore-groups" in names:
        build_example(ROOT, "groups", "groups")
    if "floor" in names:
        call("cc", "-O2", "-o", BUILT / "floor", HERE / "floor.c", "-lpthread")
    if "libraft" in names:
        build_libraft()
    if "raftcore-go" in names:
        build_for_go()
    if "raftcore-python" in names:
        call("tools/python-env")
    for name in {"dragonboat", "hashicorp"} & set(names):
        call("go", "build", "-o", BUILT / name, f"./{name}", cwd=HERE / "go")


def release_sources() -> Path:
    import releases  # noqa: PLC0415

    return releases.sources(RELEASE)


def build_example(tree: Path, example: str, name: str) -> None:
    """Builds an example of the source tree `tree`, and copies the executable to `name`. The copy is
    needed because all source trees share one cargo target folder."""
    target = ROOT / "target"
    options = ["--release", "--locked", "--quiet", "--workspace", "--target-dir", target]
    call("cargo", "build", *options, "--example", example, cwd=tree)
    shutil.copy(target / "release" / "examples" / example, BUILT / name)


def build_for_go() -> None:
    prefix = BUILT / "prefix"
    call("make", "--silent", "lib")
    call("env", f"PREFIX={prefix}", "tools/install")
    # Force a relink: Go does not notice that the C library has changed.
    (BUILT / "raftcore-go").unlink(missing_ok=True)
    call(
        "env",
        f"PKG_CONFIG_PATH={prefix}/lib/pkgconfig",
        "go",
        "build",
        "-tags",
        "raftcore_static",
        "-o",
        BUILT / "raftcore-go",
        "./raftcore",
        cwd=HERE / "go",
    )


def build_libraft() -> None:
    root = BUILT / "debian"
    if not root.exists():
        packages = BUILT / "packages"
        packages.mkdir(exist_ok=True)
        call("apt-get", "download", "libraft-dev", "libraft2", "libuv1-dev", cwd=packages)
        for package in packages.glob("*.deb"):
            call("dpkg", "-x", package, root)
    library = next(root.rglob("libraft.so.2")).parent
    call(
        "cc",
        "-O2",
        f"-I{root}/usr/include",
        "-o",
        BUILT / "libraft",
        HERE / "libraft.c",
        library / "libraft.so.2",
        "-l:libuv.so.1",
        f"-Wl,-rpath,{library}",
    )
