"""The timers of examples/host: the class to copy, and the lock service's use of it."""

from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from test_examples_in_kit import ROOT, definitions_of

EXAMPLES = ROOT / "examples/host"


@pytest.fixture(scope="module")
def locks():
    with pytest.MonkeyPatch.context() as monkeypatch:
        yield definitions_of(EXAMPLES / "locks.py", monkeypatch)


def at(time, index=1):
    return SimpleNamespace(term=1, index=index, time=time)


# Few names and times, so that ties and repeated deadlines are frequent.
STEPS = st.tuples(
    st.sampled_from(["set", "set", "set", "pop", "pop_due", "restore"]),
    st.sampled_from("abcde"),
    st.integers(0, 5),
)


@given(st.lists(STEPS, min_size=30))
def test_any_history_gives_the_results_of_a_search(locks, steps):
    timers, model = locks.Timers({}, float), {}
    for step, name, time in steps:
        match step:
            case "set":
                timers.set(name, time)
                model[name] = time
            case "pop":
                assert timers.pop(name) == model.pop(name, None)
            case "pop_due":
                due = sorted((value, key) for key, value in model.items() if value <= time)
                assert list(timers.pop_due(time).items()) == [(k, model.pop(k)) for _, k in due]
            case "restore":
                timers = locks.Timers(dict(reversed(timers.save().items())), float)
        assert timers.save() == model
        assert timers.get(name) == model.get(name)
        assert timers.earliest() == min(model.values(), default=None)


def test_renewals_behind_an_earlier_timer_do_not_grow_the_heap(locks):
    timers = locks.Timers({"first": 0}, float)
    for time in range(1, 100):
        timers.set("renewed", time)
    assert len(timers._heap) <= 4


def test_a_snapshot_is_a_dict_of_leases_as_in_0_1_6(locks):
    door, gate = locks.Lease("ann", (1, 1), 30.0), locks.Lease("ben", (1, 2), 20.0)
    machine = locks.Locks()
    machine.restore({"door": door, "gate": gate})
    assert machine.next_deadline() == 20
    machine.on_deadline(at(20))
    assert (machine.save(), machine.next_deadline()) == ({"door": door}, 30)


def test_a_lease_costs_few_comparisons_among_a_thousand(locks):
    count, comparisons = 1000, 0

    def counted(compare):
        def call(*times):
            nonlocal comparisons
            comparisons += 1
            return compare(*times)

        return call

    class Time(float):
        __lt__, __le__ = counted(float.__lt__), counted(float.__le__)
        __gt__, __ge__ = counted(float.__gt__), counted(float.__ge__)

        def __add__(self, seconds):
            return Time(float(self) + seconds)

    machine = locks.Locks()
    for seconds in (count, 2 * count):  # Take each lock, and then renew it.
        for n in range(count):
            machine.apply(locks.Hold(str(n), "ann", seconds + n), at(Time(0), n))
            machine.next_deadline()
    for _ in range(count):
        machine.on_deadline(at(machine.next_deadline()))
    assert machine.save() == {}
    assert count < comparisons < 100 * count
