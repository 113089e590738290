"""Runs `benches/python/costs.py`, which measures Python's typed values and `raftcore.sqlite`."""

import json
import subprocess
from pathlib import Path

from builds import IN_PYTHON, PYTHON
from tables import Results
from variants import COSTS

# The records and the commands of a round, for each second that a round takes in the other tables.
COUNT_PER_SECOND = 10_000


def measure(results: Results, folder: Path, rounds: int, seconds: float) -> None:
    # The row of reads needs 1,000 records.
    count = max(round(COUNT_PER_SECOND * seconds), 1000)
    results.settings["cost_count"] = count
    (folder := folder / "python-costs").mkdir(parents=True)
    command = [PYTHON, IN_PYTHON / "costs.py", folder, rounds, count]
    output = subprocess.check_output([str(word) for word in command], timeout=3600)
    for label, found in json.loads(output).items():
        results.add(COSTS, label, found)
    results.show(COSTS)
