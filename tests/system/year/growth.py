"""Measures what each member holds, and finds what only grows.

A size that the settings bound must return below its ceiling when the cluster rests. Any other size must not
rise from phase to phase in one process. There the lowest sample of each phase counts, so that no burst does.
"""
import http.client
import os
import threading
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

from harness import Refused, wait
from members import HISTORY_BYTES, LOG_RETAINED_BYTES, MEMORY_BYTES, MIB, WARM_BYTES, Member, Members
from watchers import Watchers

# A size fails if it rises in so many phases in a row, and by more than its slack in all.
RISES = 4
SLACKS = {"descriptors": 32, "threads": 8, "MiB outside the hot tier": MEMORY_BYTES // 3 // MIB}
LOG_BYTES_MAX = 2 * LOG_RETAINED_BYTES
HISTORY_BYTES_MAX = HISTORY_BYTES * 3 // 2
# What a key takes beside its name and value: its item in the index, and the header of a cold record.
KEY_BYTES = 160
# The engine starts so many threads for reads and preloads, one by one as it needs them.
READER_THREADS_MAX = 48

Sizes = dict[str, int]


def descriptors_count(pid: int) -> int:
    """Leaves out one descriptor for each file that exists, since the files grow with the data."""
    targets = []
    for entry in os.scandir(f"/proc/{pid}/fd"):
        with suppress(FileNotFoundError):
            targets.append(os.readlink(entry))
    return len(targets) - sum(map(os.path.isfile, set(targets)))


def threads_count(pid: int) -> int:
    """Leaves out the kernel's workers of io_uring, and the engine's readers up to their limit."""
    names = []
    for entry in os.scandir(f"/proc/{pid}/task"):
        with suppress(FileNotFoundError, ProcessLookupError):
            names.append(Path(entry, "comm").read_text().strip())
    readers = min(names.count("tiers reader"), READER_THREADS_MAX)
    return sum(not name.startswith("iou-") for name in names) - readers


def disk_bytes(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):
                total += os.stat(f"{parent}/{name}").st_blocks * 512
    return total


class Growth:
    def __init__(self, members: Members) -> None:
        self.members = members
        self.watchers: Watchers | None = None
        self.peaks_bytes: dict[str, int] = defaultdict(int)
        self.lock = threading.Lock()
        # By the name of a member and the number of its start: the lowest sizes of this phase, and of each
        # earlier one.
        self.lowest: dict[tuple[str, int], Sizes] = {}
        self.earlier: dict[tuple[str, int], list[Sizes]] = defaultdict(list)
        members.record.every(0.1, self.peaks_note)
        members.record.every(2, self.lowest_note)

    def peaks_note(self) -> None:
        for member in self.members.present:
            member.check()
            if process := member.process:
                with suppress(OSError):  # The process may just have ended
                    used = member.group.unreclaimable_bytes(process.pid)
                    self.peaks_bytes[member.name] = max(self.peaks_bytes[member.name], used)

    def sizes(self, member: Member) -> Sizes:
        process = member.process
        if process is None:
            raise OSError(f"{member.name} is down")
        metrics = member.metrics()
        used, hot = member.group.unreclaimable_bytes(process.pid), int(metrics["tiers_hot_bytes"])
        streams = self.watchers.connections(member) if self.watchers else 0
        return {"MiB hot": hot // MIB, "MiB outside the hot tier": (used - hot) // MIB,
                "descriptors": descriptors_count(process.pid) - streams,
                "threads": threads_count(process.pid),
                "MiB log": disk_bytes(member.node.data / "log") // MIB,
                "MiB history": int(metrics["history_bytes"]) // MIB,
                "kept versions": int(metrics["history_kept_versions"]),
                "MiB disk": disk_bytes(member.node.data) // MIB}

    def lowest_note(self) -> None:
        for member in self.members.ready():
            # The operator may just be stopping the node.
            with suppress(OSError, http.client.HTTPException, Refused):
                process, sizes = (member.name, member.starts), self.sizes(member)
                with self.lock:
                    lowest = self.lowest.get(process, sizes)
                    self.lowest[process] = {name: min(size, lowest[name]) for name, size in sizes.items()}

    def phase_end(self) -> None:
        with self.lock:
            ended, self.lowest = self.lowest, {}
        for process, lowest in ended.items():
            self.earlier[process].append(lowest)
            for name, slack in SLACKS.items():
                rising = [lowest[name]]
                for sizes in reversed(self.earlier[process][:-1]):
                    if sizes[name] >= rising[0]:
                        break
                    rising.insert(0, sizes[name])
                if len(rising) > RISES and rising[-1] - rising[0] > slack:
                    raise AssertionError(f"GROWTH: {name} of {process[0]}, phase by phase: {rising}")

    def await_rest(self, live_bytes: int, keys: int) -> None:
        """Waits until each member has been below each ceiling. Half of a cold segment may be dead."""
        data_bytes = 2 * (live_bytes + keys * KEY_BYTES) + WARM_BYTES
        ceilings = {"MiB log": LOG_BYTES_MAX // MIB, "MiB history": HISTORY_BYTES_MAX // MIB,
                    "kept versions": keys // 100,
                    "MiB disk": (data_bytes + LOG_BYTES_MAX + HISTORY_BYTES_MAX) // MIB}
        above = {(member, name): 0 for member in self.members.present for name in ceilings}

        def have_returned() -> bool:
            self.members.record.pause(1)
            sizes = {member: self.sizes(member) for member in self.members.present}
            for member, name in list(above):
                above[member, name] = sizes[member][name]
                if sizes[member][name] <= ceilings[name]:
                    del above[member, name]
            return not above

        wait(have_returned, lambda: "GROWTH: " + ", ".join(
            f"{member.name} stays at {size} {name}, above {ceilings[name]}"
            for (member, name), size in above.items()))
