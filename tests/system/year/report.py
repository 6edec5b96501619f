"""Prints the worst waits and the sizes after each phase, and the figures of the whole year."""
import re

from growth import Growth
from members import MEMORY_BYTES, Members

PROBES = ("put", "read", "/history", "resumed watch")
# Other requests are named if they have waited this long.
LONG_S = 1
# A put waits for the election in these phases.
FAILOVERS = ("kill", "rolling")
USUAL_HEALTH = re.compile(r"healthy|working voters: 3 of 3|history of \w+: from|RBAC is off| +Add an admin")


class Report:
    def __init__(self, members: Members, growth: Growth) -> None:
        self.members, self.growth = members, growth
        self.waits_s: list[tuple[str, dict[str, float]]] = []
        # For each founder, the hot tier's size after the fill, and after each month before its first restart.
        self.hot_mib: dict[str, list[int]] = {member.name: [] for member in members.present}

    def phase_print(self, phase: str) -> None:
        waits_s, errors = self.members.record.take()
        self.waits_s.append((phase, waits_s))
        others = sorted(kind for kind, wait_s in waits_s.items() if kind not in PROBES and wait_s >= LONG_S)
        texts = [f"{kind} {waits_s[kind]:.2f}" for kind in (*PROBES, *others) if kind in waits_s]
        self.members.stage.say(f"{phase}: worst waits in s: {', '.join(texts)}")
        lines = [f"{count} times {error}" for error, count in errors.most_common()]
        for member in self.members.present:
            sizes = self.growth.sizes(member)
            lines.append(f"{member.name}: " + ", ".join(f"{size} {name}" for name, size in sizes.items()))
            if phase in ("fill", "month") and member.name in self.hot_mib and member.starts == 1:
                self.hot_mib[member.name].append(sizes["MiB hot"])
        health = self.members.command("health", may_fail=True).splitlines()
        lines += [f"health: {line[:200]}" for line in health if not USUAL_HEALTH.match(line)]
        print(*(f"{'':10}{line}" for line in lines), sep="\n")

    def worst(self, *kinds: str, without: tuple[str, ...] = ()) -> str:
        wait_s, phase = max((waits_s.get(kind, 0), phase) for phase, waits_s in self.waits_s
                            for kind in kinds if phase not in without)
        return f"{wait_s:.2f} s ({phase})"

    def figures_print(self) -> None:
        peaks = [f"{name} {used / MEMORY_BYTES:.2f}" for name, used in self.growth.peaks_bytes.items()]
        hot = [f"{name} {sizes[-1] / sizes[0]:.2f}" for name, sizes in self.hot_mib.items()]
        print("peak of the memory that the kernel cannot reclaim, of memory-bytes:", ", ".join(peaks))
        print("hot tier after the last month before a restart, of its size at first:", ", ".join(hot))
        print("worst wait of /history or a resumed watch on a ready node:", self.worst(*PROBES[2:]))
        print(f"worst put: {self.worst('put')}; without failovers: {self.worst('put', without=FAILOVERS)}")
