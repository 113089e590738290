"""A seeded property test against the codecs of earlier releases: what they gave back unchanged is
still taken, this version reads their data, and the last release reads this version's."""

import importlib
import sys
from collections import Counter
from pathlib import Path
from types import ModuleType

import pytest
from generated_values import WideGenerator, observed

from raftcore._host.native import _decode, _encode_state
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


def same(one, other):
    return observed(one, has_zone_classes=False) == observed(other, has_zone_classes=False)
