"""A seeded property test against the codecs of earlier releases: what they gave back unchanged is
still taken, this version reads their data, and the last release reads this version's."""

import gzip
import importlib
import io
import sys
from collections import Counter
from pathlib import Path
from types import ModuleType

import pytest
from generated_values import WideGenerator, observed

import raftcore as raft
from raftcore._host.native import _decode, _encode, _encode_state
from raftcore._host.saving import write_digest, write_saved, write_snapshot
from raftcore.codecs import MsgspecCodec

sys.path.append(str(Path(__file__).resolve().parents[2] / "tools"))

import releases

SEEDS = range(250)


def codec_class_of(release):
    """Import a release's `codecs.py`, which needs nothing from its native module."""
    package = sys.modules.setdefault(
        name := "raftcore_" + release.replace(".", "_"), ModuleType(name)
    )
    package.__path__ = [str(releases.sources(release) / "python/raftcore")]
    return importlib.import_module(f"{name}.codecs").MsgspecCodec


def stored(codec, value, is_command):
    """Return what a codec stores for a value, or None if it refuses the value."""
    # Release 0.1.2 treats commands and states alike.
    flags = [is_command] if hasattr(codec, "_checks_itself") else []
    try:
        plain = codec._encode_checked(value, *flags)
    except TypeError:
        return None
    return _decode(_encode_state(plain))


@pytest.mark.parametrize("is_command", [True, False])
@pytest.mark.parametrize("release", releases.since("0.1.2"))
def test_what_a_release_gave_back_unchanged_is_taken_and_read(release, is_command):
    old_class, counts = codec_class_of(release), Counter()
    for seed in SEEDS:
        generator = WideGenerator(seed)
        value = generator.record(2)[1]()
        old, new = old_class(*generator.classes), MsgspecCodec(*generator.classes)
        if (old_data := stored(old, value, is_command)) is None:
            continue
        assert same(new.decode(old_data), old.decode(old_data)), f"seed {seed}"
        if not same(old.decode(old_data), value):
            continue
        data = stored(new, value, is_command)
        assert data is not None, f"seed {seed}"
        assert same(new.decode(data), value), f"seed {seed}"
        if release == releases.LAST:
            assert same(old.decode(data), value), f"seed {seed}"
        # Only msgspec can build a `Plot`, so it has no exact form. 0.1.4 is the first to take one.
        if "Plot(" not in repr(value):
            counts[len(data)] += 1
    # Each other value had the exact form, in item 4 or 5.
    assert counts.keys() == {5, 6}
    assert counts.total() > len(SEEDS) / 3, counts


def generated(seeds=SEEDS):
    """Yield random values, each with its seed, the last release's codec and this version's."""
    old_class = codec_class_of(releases.LAST)
    for seed in seeds:
        generator = WideGenerator(seed)
        value = generator.record(2)[1]()
        yield seed, value, old_class(*generator.classes), MsgspecCodec(*generator.classes)


def outcome(codec, value, *options):
    try:
        return _encode(codec._encode_checked(value, *options))
    except TypeError:
        return None


@pytest.mark.parametrize(
    "options",
    [(False,), (True,), (True, None, True), (True, "exact"), (True, "annotated")],
    ids=["result", "command", "request", "large", "larger"],
)
def test_commands_and_results_have_the_bytes_and_refusals_of_the_last_release(options):
    taken = 0
    for seed, value, old, new in generated():
        data = outcome(new, value, *options)
        assert data == outcome(old, value, *options), f"seed {seed}"
        taken += data is not None
    assert len(SEEDS) / 2 < taken < len(SEEDS)


def test_a_copy_has_one_form_which_the_last_release_reads():
    counts = Counter()
    for seed, value, old, new in generated():
        both, one = outcome(old, value, False), outcome(new._raftcore_for_copies(), value, False)
        assert (one is None) == (both is None), f"seed {seed}"
        if one is not None:
            items = _decode(one)
            assert items[1] is None or len(items) == 3, f"seed {seed}"
            for codec in (old, new):
                assert same(codec.decode(items), old.decode(_decode(both))), f"seed {seed}"
            counts[len(items)] += 1
    assert counts[5] > 0 and counts[6] > 0


def test_what_the_application_gets_from_save_to_has_the_bytes_of_the_last_release():
    """`verify` compares such bytes: those of a class's own `save_to`, and those in a digest."""
    _, value, old, new = next(generated([1]))

    class Plain(raft.StateMachine, codec=new):
        def save(self):
            return [value]

    class Inheriting(Plain):
        def save_to(self, file):
            super().save_to(file)

    class Delegating(raft.StateMachine):
        def save_to(self, file):
            Plain().save_to(file)

    class Compressing(Plain):
        def save_to(self, file):
            with gzip.open(file, "wb") as inner:
                super().save_to(inner)

    class Forwarding(raft.StateMachine):
        save_to = property(lambda _: Plain().save_to)

    def written(function, *source):
        function(*source, file := io.BytesIO())
        return file.getvalue()

    expected = _encode_state([value], codec=old)
    for kind in (Inheriting, Delegating, Forwarding):
        assert written(write_saved, kind()) == expected
    assert gzip.decompress(written(write_saved, Compressing())) == expected
    assert written(write_digest, Plain().save_to) == expected
    assert written(Plain().save_to) == expected
    assert len(written(write_saved, Plain())) < len(expected)
    assert written(write_snapshot, Plain().save_to) == written(write_saved, Plain())


def same(one, other):
    return observed(one, has_zone_classes=False) == observed(other, has_zone_classes=False)
