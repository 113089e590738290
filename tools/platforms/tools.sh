# Finds and installs cross compilers. The other scripts in this folder source this file, and so does
# tests/sanitize/run.
#
# The compilers are kept in target/platforms. Set PLATFORM_TOOLS to share them among several clones.
# shellcheck shell=bash

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tools=${PLATFORM_TOOLS:-$root/target/platforms}
mkdir -p "$tools"

fail() {
    printf '%s: %s\n' "tools/platforms/$(basename "$0")" "$1" >&2
    exit 2
}

# Prints the path of Debian's cross compiler for a target, if it is installed. Fails for a target
# whose name ends in a glibc version, because only Zig can link against an old glibc.
find_gcc() { # target
    local gcc
    case $1 in
    aarch64-unknown-linux-gnu) gcc=aarch64-linux-gnu-gcc ;;
    armv7-unknown-linux-gnueabihf) gcc=arm-linux-gnueabihf-gcc ;;
    i686-unknown-linux-gnu) gcc=i686-linux-gnu-gcc ;;
    s390x-unknown-linux-gnu) gcc=s390x-linux-gnu-gcc ;;
    x86_64-unknown-linux-gnu) gcc=gcc ;;
    x86_64-pc-windows-gnu) gcc=x86_64-w64-mingw32-gcc ;;
    *) return 1 ;;
    esac
    command -v "$gcc"
}

# Installs Zig, which includes a C library and a linker for every platform, and cargo-zigbuild,
# which translates rustc's options for Zig.
need_zig() {
    if ! [ -x "$tools/zig/bin/cargo-zigbuild" ]; then
        (
            flock 9
            [ -x "$tools/zig/bin/cargo-zigbuild" ] && exit
            rm -rf "$tools/zig"
            python3 -m venv "$tools/zig" >&2 &&
                "$tools/zig/bin/pip" install --quiet --disable-pip-version-check \
                    cargo-zigbuild==0.25.1 ziglang==0.17.1 >&2
        ) 9>"$tools/lock" || fail "no cross compiler: pip cannot install ziglang"
    fi
    export PATH=$tools/zig/bin:$PATH
}

# Writes a wrapper script that runs Zig as the compiler or archiver for a target, and prints the
# script's path. cargo, CMake and Go need a single executable, not a command line.
zig_command() { # target; cc, c++ or ar
    local script=$tools/bin/$1-$2 options
    case $1 in
    # Zig's default is a recent macOS. On an older one, Apple's linker would warn of each object.
    *-apple-darwin) options="-target ${1%%-*}-macos.11.0" ;;
    i686-*) options="-target x86-${1#*-*-}" ;;
    armv7-*) options="-target arm-${1#*-*-}" ;;
    *) options="-target ${1%%-*}-${1#*-*-}" ;;
    esac
    # Zig switches UBSan on by default; other compilers do not.
    options+=" -fno-sanitize=undefined"
    [ "$2" != ar ] || options=
    mkdir -p "$tools/bin"
    printf '#!/usr/bin/env bash\nPATH=%q:$PATH exec cargo-zigbuild zig %s -- %s "$@"\n' \
        "$tools/zig/bin" "$2" "$options" >"$script.$$"
    chmod +x "$script.$$"
    mv "$script.$$" "$script"
    echo "$script"
}

has_standard_library() { # target
    ls "$(rustc --print target-libdir --target "$1" 2>/dev/null)" 2>/dev/null | grep -q '^libstd-'
}

# Installs the sources of Rust's standard library, if they are missing.
need_sources() {
    [ -f "$(rustc --print sysroot)/lib/rustlib/src/rust/library/Cargo.lock" ] ||
        flock "$tools/lock" rustup component add rust-src >&2 ||
        fail "the sources of Rust's standard library are missing: rustup component add rust-src"
}

# If Rust's standard library is not installed for a target, sets `build_std` to the cargo options
# that compile it from source.
need_rust() { # target
    build_std=()
    has_standard_library "$1" && return
    need_sources
    # -Zbuild-std needs a nightly compiler, or RUSTC_BOOTSTRAP.
    export RUSTC_BOOTSTRAP=1
    build_std=(-Zbuild-std=std,panic_unwind,test)
}

# Exports the variables that cargo and maturin need for a target, so that they share compiled
# crates.
use_target() { # target
    local target=${1%%.*} variable linker
    need_rust "$target"
    [[ $target != wasm32-* ]] || return 0
    variable=CARGO_TARGET_$(tr 'a-z-' 'A-Z_' <<<"$target")
    if ! linker=$(find_gcc "$1"); then
        need_zig
        linker=$(zig_command "$1" cc)
        export "CC_${target//-/_}=$linker" "AR_${target//-/_}=$(zig_command "$1" ar)"
        # Use Zig's C startup files for musl: a Rust standard library built from source has none.
        [[ $target != *-musl ]] || export "${variable}_RUSTFLAGS=-Clink-self-contained=no"
    fi
    export "${variable}_LINKER=$linker" "${variable}_RUNNER=$root/tools/platforms/emulate $target"
}
