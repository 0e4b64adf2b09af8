"""Collects measurements of several rounds, and prints their medians side by side."""
import collections
import statistics
import time


def cpu_s(pid: int) -> float:
    """Reads the process's CPU clock. Python lacks clock_getcpuclockid(3), so this computes the id as libc does."""
    return time.clock_gettime(~pid << 3 | 2)


def number(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"


def ratio(unit: str, ours: float | None, other: float | None) -> str:
    """Above 1 if ours is better."""
    if not ours or not other or not unit:
        return "-"
    return f"{ours / other if unit == '/s' else other / ours:.1f}x"


class Results:
    def __init__(self) -> None:
        self.units: dict[str, str] = {}
        self.samples: dict[str, dict[str, list[float]]] = collections.defaultdict(dict)

    def note(self, column: str, row: str, value: float, unit: str) -> None:
        self.units[row] = unit
        self.samples[column].setdefault(row, []).append(value)

    def median(self, column: str, row: str) -> float | None:
        values = self.samples.get(column, {}).get(row)
        return statistics.median(values) if values else None

    def print(self) -> None:
        """Compares the first column with each of the others."""
        first, *others = self.samples
        width = max(map(len, self.units))
        print(f"{'':<{width}}{first:>16}" + "".join(f"{column:>12}   better" for column in others))
        for row, unit in self.units.items():
            ours, *values = (self.median(column, row) for column in self.samples)
            print(f"{row:<{width}}{unit:>4}{number(ours):>12}"
                  + "".join(f"{number(value):>12}{ratio(unit, ours, value):>9}" for value in values))
