"""Loads of an operator's work: members, restarts, backups and certificates."""
from harness import expect
from native import add_keys
from rig import Rig, Run, documents


def with_members(command: str) -> Run:
    """The output must name each member."""
    def run(rig: Rig, size: int) -> None:
        def ask(_: int) -> None:
            said = rig.tierkv(command, "--json")
            expect("members without a mention", [name for name in names if f'"{name}"' not in said], [])

        names = [rig.node.name, *(f"member{i}" for i in range(1, size))]
        for name in names[1:]:
            rig.start_node(name, f"--join={rig.node.address}")
        rig.repeat(ask, 2)

    return run


def join(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        member = rig.start_node("member", f"--join={rig.node.address}")
        rig.wait("it has all keys",
                 lambda: member.api("GET", "/key?prefix=app/&count&level=stale")["count"] == size)


def restart(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.settle()
    rig.node.kill()
    with rig.timed():
        rig.node.start()
    expect("keys", rig.count(), size)


def add_backup(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.put(documents(size, version=2))
    rig.tierkv("backup", "backup")


def restore(rig: Rig, size: int) -> None:
    add_backup(rig, size)
    with rig.timed():
        rig.node = rig.start_node("restored", "--restore=backup")
    expect("values", rig.values(), documents(size, version=2))


def check_backup(rig: Rig, size: int) -> None:
    add_backup(rig, size)
    with rig.timed():
        said = rig.output(["tierkv", "backup", "--check", "backup"])
    expect("verdict", "complete, with the history" in said, True)


def backup_of_past(rig: Rig, size: int) -> None:
    revision = rig.put(documents(size))
    rig.put(documents(size, version=2))
    rig.timed_tierkv("backup", "backup", f"--revision={revision}")
    rig.node = rig.start_node("restored", "--restore=backup")
    expect("values", rig.values(), documents(size))


def defragment(rig: Rig, size: int) -> None:
    rig.put(documents(size) | documents(size, "old/"))
    rig.tierkv("del", "--prefix", "old/")
    rig.timed_tierkv("defragment")
    expect("values", rig.values(""), documents(size))


def among_keys(word: str, *words: str) -> Run:
    """Times a command whose output must have the word."""
    def run(rig: Rig, size: int) -> None:
        add_keys(rig, size)
        rig.repeat(lambda _: expect(word, word in rig.tierkv(*words), True), 2)

    return run


def certificates(rig: Rig, *words: str) -> None:
    rig.output(["tierkv", "certificates", *words])


def add_certificates(rig: Rig, count: int) -> None:
    """All are of the client `user`."""
    certificates(rig, "init")
    certificates(rig, "client", "user")
    for _ in range(1, count):
        certificates(rig, "client", "user", "--renew")


def issue_certificate(rig: Rig, size: int) -> None:
    add_certificates(rig, size)
    certificates(rig, "revoke", "user")
    rig.repeat(lambda i: certificates(rig, "client", f"new{i}"), 2)
    rig.output(["openssl", "verify", "-crl_check", "-CAfile", "certificates/ca.pem", "certificates/new0.pem"])


def revoke_certificates(rig: Rig, size: int) -> None:
    add_certificates(rig, size)
    with rig.timed():
        certificates(rig, "revoke", "user")
    said = rig.output(["openssl", "crl", "-in", "certificates/ca.pem", "-noout", "-text"])
    expect("revoked certificates", said.count("Serial Number"), size)
