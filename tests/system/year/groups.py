"""Control groups that limit memory, in both versions, and the removal of all that the year leaves behind."""
import os
import re
import subprocess
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")
# The lines of memory.stat that the kernel cannot reclaim. Version 1 shows no memory of the kernel there, and
# charges no sockets.
UNRECLAIMABLE_1 = ("rss", "shmem")
UNRECLAIMABLE_2 = ("anon", "shmem", "sock", "kernel_stack", "pagetables", "percpu", "vmalloc",
                   "slab_unreclaimable")

# Waits until its input ends. Then it empties and removes the groups $1-*, and removes the folder $2.
SWEEP = """
trap '' HUP INT TERM
read -r _
for group in "$1"-*; do
    for _ in $(seq 600); do
        xargs -r kill -KILL <"$group/cgroup.procs"
        rmdir "$group" || ! [ -d "$group" ] && break
        sleep 0.1
    done
done
[ -z "$2" ] || rm -rf "$2"
"""


def parent_find() -> Path:
    """Returns the nearest group whose children can have a limit on memory."""
    own = Path("/proc/self/cgroup").read_text()
    version_1 = re.search(r":memory:/(.*)", own)
    if version_1:
        # A container may not see the folders above its own one.
        return next(path for path in (ROOT / "memory" / version_1[1], ROOT / "memory", ROOT) if path.is_dir())
    home = ROOT / "".join(re.findall(r"^0::/(.*)", own, re.MULTILINE))
    for path in (home, *home.parents):
        controllers = path / "cgroup.subtree_control"
        if controllers.exists() and "memory" in controllers.read_text().split():
            return path
    raise OSError("no control group passes the memory controller on")


class Group:
    def __init__(self, path: Path, limit_bytes: int) -> None:
        self.path = path
        path.mkdir()
        self.is_version_1 = (path / "memory.limit_in_bytes").exists()
        (path / ("memory.limit_in_bytes" if self.is_version_1 else "memory.max")).write_text(str(limit_bytes))
        swap = path / ("memory.swappiness" if self.is_version_1 else "memory.swap.max")
        if swap.exists():
            swap.write_text("0")

    def command(self, *words: str) -> list[str]:
        """Returns a command that runs `words` in the group."""
        return ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', str(self.path), *words]

    def numbers(self, name: str) -> dict[str, int]:
        return {key: int(value) for key, value in map(str.split, (self.path / name).read_text().splitlines())}

    def unreclaimable_bytes(self, pid: int) -> int:
        """`pid` is the group's process. With version 1, only it can tell the size of its page tables."""
        stat = self.numbers("memory.stat")
        if not self.is_version_1:
            return sum(stat.get(name, 0) for name in UNRECLAIMABLE_2)
        tables_kib = re.findall(r"VmPTE:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
        return sum(stat[name] for name in UNRECLAIMABLE_1) + 1024 * sum(map(int, tables_kib))

    def kills(self) -> int:
        """Returns how many processes the kernel has killed for lack of memory."""
        return self.numbers("memory.oom_control" if self.is_version_1 else "memory.events").get("oom_kill", 0)


class Groups:
    """The groups of one run. A process of its own removes them, their processes and `folder`, even if the
    test is killed. Raises OSError if this machine allows no groups."""

    def __init__(self, limit_bytes: int, folder: Path | None) -> None:
        self.limit_bytes = limit_bytes
        self.prefix = parent_find() / f"tierkv-year-{os.getpid()}"
        self.sweeper = subprocess.Popen(
            ["setsid", "--fork", "sh", "-c", SWEEP, "sh", self.prefix, folder or ""],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.add("trial")

    def add(self, name: str) -> Group:
        return Group(Path(f"{self.prefix}-{name}"), self.limit_bytes)

    def close(self) -> None:
        self.sweeper.communicate()
