"""Helpers for both Python benchmarks: the command line, the clocks, and the output of figures."""

import sys
import time


def arguments():
    """Returns the workload and the name=value arguments, with numeric values converted."""
    # if a name is repeated, its first value is used
    values = dict(word.split("=", 1) for word in reversed(sys.argv[2:]))
    numbers = {name: int(value) for name, value in values.items() if value.isdecimal()}
    return sys.argv[1], {**values, **numbers}


class Meter:
    """Measures wall time and CPU time since its creation."""

    def __init__(self):
        self.wall, self.cpu = time.perf_counter_ns(), time.process_time_ns()

    def figures(self, units):
        """Returns the CPU time and the wall time since this meter was created, each divided by
        `units`."""
        wall, cpu = time.perf_counter_ns() - self.wall, time.process_time_ns() - self.cpu
        return {"cpu_ns_per_entry": cpu / units, "wall_ns_per_entry": wall / units}


def report(figures):
    """Prints one `name value` per line."""
    for name, value in figures.items():
        print(f"{name} {value:.4f}")
