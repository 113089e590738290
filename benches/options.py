"""The command-line options that all benchmark scripts share. measure.py passes these options to
each script."""

import argparse
from pathlib import Path


def parser_of(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    building = parser.add_mutually_exclusive_group()
    building.add_argument("--build", action="store_true", help="only build")
    building.add_argument("--built", action="store_true", help="build nothing")
    parser.add_argument("--smoke", action="store_true", help="one small run, as a smoke test")
    parser.add_argument("--without", choices=["dragonboat"], help="do not benchmark this library")
    parser.add_argument("--json", type=Path, help="where to save the figures if nothing fails")
    return parser
