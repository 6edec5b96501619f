#!/usr/bin/python3
"""Hosts whose links delay and lose packets. Needs root and iproute2, but no netem in the kernel.

Each host is a network namespace with one address on a tun device. A thread of this process carries
the packets between those devices. Nothing is visible from outside, or is left behind.

As a program, it runs a command beside the hosts 10.0.0.1, 10.0.0.2 and so on. The command reaches
them without delay or loss. There `$ON_HOST_2 PROGRAM` runs a program on the host 10.0.0.2.
"""
import argparse
import ctypes
import fcntl
import heapq
import itertools
import os
import random
import select
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
OWN_NAMESPACE = "/proc/thread-self/ns/net"
PACKETS_MAX = 100_000  # On their way at a time. Further ones are lost
LIBC = ctypes.CDLL(None, use_errno=True)


@dataclass(frozen=True)
class Link:
    round_trip_ms: float = 0
    jitter_ms: float = 0  # Each packet takes up to this much longer, but overtakes no other
    loss_percent: float = 0  # In each direction


def check_call(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextmanager
def returning_home() -> Iterator[None]:
    """Brings the calling thread back to its present network namespace."""
    with open(OWN_NAMESPACE) as home:
        try:
            yield
        finally:
            check_call(LIBC.setns(home.fileno(), CLONE_NEWNET))


def is_possible() -> bool:
    with suppress(OSError), returning_home():
        check_call(LIBC.unshare(CLONE_NEWNET))
        return os.access("/dev/net/tun", os.R_OK | os.W_OK)
    return False


class FarHosts:
    """`link_of` gets the addresses of a packet's sender and receiver. The hosts in `lost` get and send
    nothing; change that set at any time."""

    def __init__(self, addresses: Sequence[str], link_of: Callable[[str, str], Link], seed: int = 1) -> None:
        self.link_of, self.dice = link_of, random.Random(seed)
        self.lost: set[str] = set()
        self.namespaces: dict[str, int] = {}
        self.devices: dict[str, int] = {}
        # A heap of arrival time, serial number, device and packet.
        self.travelling: list[tuple[float, int, int, bytes]] = []
        self.serial = itertools.count()
        self.last_arrivals: dict[tuple[str, str], float] = {}
        for address in addresses:
            self.add(address)
        threading.Thread(target=self.carry, daemon=True).start()

    def add(self, address: str) -> None:
        with returning_home():
            check_call(LIBC.unshare(CLONE_NEWNET))
            self.namespaces[address] = os.open(OWN_NAMESPACE, os.O_RDONLY)
            self.devices[address] = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
            fcntl.ioctl(self.devices[address], TUNSETIFF, struct.pack("16sH22x", b"far", IFF_TUN | IFF_NO_PI))
            commands = ["link set lo up", f"address add {address}/32 dev far",
                        "link set far txqueuelen 10000 up", "route add default dev far"]
            subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)

    @contextmanager
    def on(self, address: str) -> Iterator[None]:
        """The sockets and processes that the calling thread creates meanwhile belong to the host."""
        with returning_home():
            check_call(LIBC.setns(self.namespaces[address], CLONE_NEWNET))
            yield

    def prefix(self, address: str) -> str:
        """The words before a command that let it run on the host. The started process becomes the command."""
        return f"nsenter --net=/proc/{os.getpid()}/fd/{self.namespaces[address]}"

    def send(self, sender: str, packet: bytes) -> None:
        receiver = socket.inet_ntoa(packet[16:20])
        is_ipv4 = packet[0] >> 4 == 4
        if not is_ipv4 or receiver not in self.devices or sender in self.lost or receiver in self.lost:
            return
        link = self.link_of(sender, receiver)
        if self.dice.random() * 100 < link.loss_percent or len(self.travelling) >= PACKETS_MAX:
            return
        delay_ms = link.round_trip_ms / 2 + self.dice.random() * link.jitter_ms
        arrival = max(time.monotonic() + delay_ms / 1000, self.last_arrivals.get((sender, receiver), 0))
        self.last_arrivals[sender, receiver] = arrival
        heapq.heappush(self.travelling, (arrival, next(self.serial), self.devices[receiver], packet))

    def carry(self) -> None:
        senders = {device: address for address, device in self.devices.items()}
        while True:
            wait_s = max(0, self.travelling[0][0] - time.monotonic()) if self.travelling else None
            for device in select.select(senders, [], [], wait_s)[0]:
                self.send(senders[device], os.read(device, 65536))
            while self.travelling and self.travelling[0][0] <= time.monotonic():
                _, _, device, packet = heapq.heappop(self.travelling)
                with suppress(OSError):  # The host has taken its device down
                    os.write(device, packet)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=3)
    parser.add_argument("--round-trip-ms", type=float, default=0)
    parser.add_argument("--jitter-ms", type=float, default=0)
    parser.add_argument("--loss-percent", type=float, default=0)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("a command is missing")
    own, far = "10.0.1.1", Link(options.round_trip_ms, options.jitter_ms, options.loss_percent)
    addresses = [f"10.0.0.{n}" for n in range(1, options.hosts + 1)]
    hosts = FarHosts([own, *addresses], lambda *ends: Link() if own in ends else far, options.seed)
    prefixes = {f"ON_HOST_{n}": hosts.prefix(address) for n, address in enumerate(addresses, 1)}
    with hosts.on(own):
        return subprocess.run(options.command, env=os.environ | prefixes).returncode


if __name__ == "__main__":
    sys.exit(main())
