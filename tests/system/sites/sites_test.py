"""Follows docs/operating/sites.md with TLS and default timeouts, and loses machines and sites.

The second number of an address is its site. A lost machine sends nothing, and its process ends.
machines.sh has the stand-ins for the commands that reach a machine.
"""
import json
import shlex
import sys
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

from far_hosts import FarHosts, Link, is_possible
from harness import TIMES, Stage, bound_s, expect, wait
from shell import Shell, blocks_of

PAGE = "docs/operating/sites.md"
MAIN, NEAR, FAR = ["10.0.0.1", "10.0.0.2"], ["10.1.0.1", "10.1.0.2"], ["10.2.0.1"]
REMOTE = ["10.3.0.1", "10.3.0.2", "10.3.0.3"]
OPERATOR, REMOTE_CLIENT = "10.0.0.100", "10.3.0.100"
ROUND_TRIPS_MS = [0, 2, 30, 120]  # Between a site and each site with a lower number


class Sites:
    def __init__(self, stage: Stage, ends: ExitStack, tierkv: str, tierkvd: str) -> None:
        self.stage, self.n_writes = stage, 0
        self.receivers: defaultdict[str, set[str]] = defaultdict(set)
        self.hosts = FarHosts([*MAIN, *NEAR, *FAR, *REMOTE, OPERATOR, REMOTE_CLIENT], self.link_of)
        with self.hosts.on(OPERATOR):
            self.operator = Shell(stage, tierkv, tierkvd)
        ends.callback(self.operator.end)
        with self.hosts.on(REMOTE_CLIENT):
            self.remote_client = Shell(stage, tierkv, tierkvd)
        ends.callback(self.remote_client.end)

        enter = " ".join(f"[{address}]='{self.hosts.prefix(address)}'" for address in self.hosts.devices)
        self.run(f"declare -A enter=({enter}); server={shlex.quote(tierkvd)}; touch tierkv_1_all.deb")
        self.run(f"source {shlex.quote(str(Path(__file__).with_name('machines.sh')))}")
        first_step, second_step, _ = blocks_of("docs/operating/cluster.md", "Three machines")
        self.operator.type(first_step.partition("\n")[2])  # Without the installation of the package
        self.remote_client.type(first_step[first_step.index("export"):])
        self.run(second_step[:second_step.rindex("for n in")])
        self.run(blocks_of("docs/operating/recovery.md")[0])

    def link_of(self, sender: str, receiver: str) -> Link:
        self.receivers[sender].add(receiver)
        sites = {int(address.split(".")[1]) for address in (sender, receiver)}
        return Link(ROUND_TRIPS_MS[max(sites)] if len(sites) > 1 else 0)

    def run(self, command: str) -> str:
        status, output = self.operator.run(command)
        expect(f"exit code of {command}", status, 0)
        return output

    def leader(self) -> str:
        """Returns its host, or an empty string."""
        status, output = self.operator.run("tierkv members --json")
        members = json.loads(output)["members"] if status == 0 else []
        return "".join(member["httpAddr"].partition(":")[0] for member in members if member["leader"])

    def await_leader_in(self, site: list[str]) -> None:
        wait(lambda: self.leader() in site, lambda: f"{self.leader()} leads, and none of {site}")

    def write(self) -> float:
        """Returns how many seconds the command has taken."""
        self.n_writes += 1
        began = time.monotonic()
        self.run(f"tierkv put app/writes/{self.n_writes} written")
        return time.monotonic() - began

    def expect_all_writes(self, shell: Shell) -> None:
        for n in range(1, self.n_writes + 1):
            shell.type(f"tierkv get app/writes/{n} # written")

    def switch_off(self, machines: list[str]) -> None:
        for address in machines:
            self.run(f"ssh root@{address} 'systemctl kill tierkv'")

    def lose_and_restore(self, what: str, machines: list[str], successors: list[str]) -> None:
        self.hosts.lost.update(machines)
        pause_s = self.write()
        first_leader = self.leader()
        self.switch_off(machines)
        self.stage.say(f"without {what}, a put takes {pause_s:.2f} s, and {first_leader} leads")
        assert pause_s < bound_s(1), "the write has paused for too long"
        assert first_leader in successors or not TIMES, "the election has ignored the priorities"
        self.await_leader_in(successors)

        self.hosts.lost.clear()
        for address in machines:
            self.run(f"ssh root@{address} 'systemctl start tierkv'")
        self.operator.type("tierkv health # healthy: writes are safe, and survive 2 more failures…")
        self.await_leader_in(MAIN)
        self.expect_all_writes(self.operator)

    def voters_in_three_sites(self) -> None:
        self.operator.type(*blocks_of(PAGE, "Voters in three sites"))
        self.await_leader_in(MAIN)

    def far_clients(self) -> None:
        installation, reads = blocks_of(PAGE, "Far clients")
        self.operator.type(installation)
        wait(lambda: self.operator.run(f"tierkv -e {REMOTE[0]}:8091 get app/flag --stale") == (0, "on"))
        # On a busy machine a client also tries its other endpoints, so this one gets only the near one.
        self.remote_client.type(f"tierkv -e {REMOTE[0]}:8091 get app/flag # on")
        expect("the hosts that a far client talks to", self.receivers[REMOTE_CLIENT], {REMOTE[0]})
        self.remote_client.type(reads)

    def losses(self) -> None:
        leader = self.leader()
        self.lose_and_restore("the leader's machine", [leader], [host for host in MAIN if host != leader])
        self.lose_and_restore("the main site", MAIN, NEAR)
        self.lose_and_restore("the near site", NEAR, MAIN)
        self.lose_and_restore("the far site", FAR, MAIN)

    def standby_site(self) -> None:
        self.expect_all_writes(self.remote_client)  # So the observer has them
        self.hosts.lost.update(MAIN + NEAR + FAR)
        self.switch_off(MAIN + NEAR + FAR)
        self.remote_client.type("tierkv get app/flag --stale # on")
        self.operator.type(*blocks_of(PAGE, "A standby site"))
        self.write()
        self.expect_all_writes(self.remote_client)


def main(tierkv: str, tierkvd: str) -> None:
    if not is_possible():
        print("note: left out, it needs root and tun devices")
        sys.exit(77)
    expect("the blocks of the page", len(blocks_of(PAGE)), 4)
    with Stage("sites") as stage, ExitStack() as ends:
        sites = Sites(stage, ends, tierkv, tierkvd)
        sites.voters_in_three_sites()
        sites.far_clients()
        sites.losses()
        sites.standby_site()


main(*sys.argv[1:])
