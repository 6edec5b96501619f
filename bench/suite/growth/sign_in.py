"""Loads of the sign-in with ID tokens, and of the rights that it gives. The issuer is `ci`."""
from collections.abc import Callable

from harness import expect
from mock_provider import MockProvider
from native import team
from rig import PAGE, Rig, documents, key

Sign = Callable[[str], str]


def add_issuer(rig: Rig) -> Sign:
    """Returns the function that makes the ID token of a subject. The role `reader` may read app/."""
    provider = MockProvider(rig, str(rig.programs / "tierkv"))
    rig.ask("PUT", "/issuers/ci", {"url": provider.url, "audience": "tierkv",
                                   "keys": provider.documents["/keys"]})
    rig.ask("PUT", "/roles/reader", {"grants": [{"prefix": "app/", "allow": ["read"]}]})
    claims = {"iss": provider.url, "aud": "tierkv", "groups": "web"}
    return lambda subject: provider.sign({**claims, "sub": subject})


def add_trust(rig: Rig, **claims: str) -> None:
    rig.ask("POST", "/roles/reader/trust", {"issuer": "ci", "claims": claims})


def add_trusts(rig: Rig, count: int) -> None:
    for i in range(count):
        add_trust(rig, sub=f"job{i}")


def check_rights(rig: Rig) -> None:
    rig.ask("PUT", "/users/root", {"password": "the password of root", "roles": ["root"]})


def sign_in(rig: Rig, id_tokens: list[str]) -> list[str]:
    """Returns their session tokens."""
    answers = rig.ask_all("POST", [("/login", {"id_token": token}) for token in id_tokens])
    return [answer["token"] for answer in answers]


def timed_gets(rig: Rig, tokens: list[str]) -> None:
    expect("status without a token", rig.node.request("GET", f"/key/{key(0)}")[0], 401)
    rig.repeat(lambda i: expect("value", rig.node.api("GET", f"/key/{key(0)}", token=tokens[i % len(tokens)]),
                                documents(1)))


def get_among_sessions(rig: Rig, size: int) -> None:
    """All are of one user, and every second one has signed out."""
    rig.put(documents(1))
    id_token = add_issuer(rig)("job0")
    add_trusts(rig, 1)
    check_rights(rig)
    tokens = sign_in(rig, [id_token] * size)
    for token in tokens[::2]:
        rig.node.api("POST", "/logout", token=token)
    expect("status after the sign-out", rig.node.request("GET", f"/key/{key(0)}", token=tokens[0])[0], 401)
    timed_gets(rig, tokens[1::2])


def get_among_trusts(rig: Rig, size: int) -> None:
    rig.put(documents(1))
    id_token = add_issuer(rig)(f"job{size - 1}")
    add_trusts(rig, size)
    check_rights(rig)
    timed_gets(rig, sign_in(rig, [id_token]))


def sign_in_among_trusts(rig: Rig, size: int) -> None:
    request = {"id_token": add_issuer(rig)(f"job{size - 1}")}
    add_trusts(rig, size)
    check_rights(rig)
    rig.repeat(lambda _: expect("user", rig.ask("POST", "/login", request)["user"], f"ci:job{size - 1}"), 10)


def all_trusts(rig: Rig, size: int) -> None:
    add_issuer(rig)
    with rig.timed():
        add_trusts(rig, size)
    expect("trusts", len(rig.get("/issuers/ci")["trusts"]), size)


def all_users(rig: Rig, size: int) -> None:
    sign = add_issuer(rig)
    add_trust(rig, groups="web")
    id_tokens = [sign(f"job{i}") for i in range(size)]
    with rig.timed():
        sign_in(rig, id_tokens)
    expect("users", len(rig.get("/users")["users"]), size)


def page_with_grants(rig: Rig, size: int) -> None:
    """The user may read every second team, by ten roles."""
    def read(turn: int) -> None:
        first = turn % (size - PAGE)
        rows = rig.node.api("GET", f"/key?prefix=app/&start={team(2 * first)}&limit={PAGE}", token=token)
        expect("keys", [row["key"] for row in rows["keys"]],
               [key(0, team(2 * i)) for i in range(first, first + PAGE)])

    rig.put({key(0, team(i)): "1" for i in range(2 * size)})
    roles = [f"role{i}" for i in range(10)]
    for first, role in enumerate(roles):
        grants = [{"prefix": team(2 * i), "allow": ["read"]} for i in range(first, size, len(roles))]
        rig.ask("PUT", f"/roles/{role}", {"grants": grants})
    rig.ask("PUT", "/users/user", {"roles": roles})
    token = rig.ask("POST", "/users/user/tokens", {})["token"]
    check_rights(rig)
    rig.repeat(read)
