"""Types the commands of docs/operating/sign-in.md, with real providers in place of those of the page.

Between the blocks, the test does what the page asks of Ann and of the CI service. The section on pods needs
Kubernetes, so tests/system/applications runs it.
"""
import base64
import hashlib
import os
import secrets
import sys
from urllib.parse import parse_qs, urlencode, urlsplit

from harness import PATIENT, ROOT_TOKEN, Cluster, Node, Stage, expect
from oidc_provider import CLIENT_SECRET, Provider
from recipes import Recipes
from shell import Shell, blocks_of

PAGE = "docs/operating/sign-in.md"
JOB = "repo:acme/shop:ref:refs/heads/main"


def session_token(node: Node, provider: Provider, account: str) -> str:
    """Signs in as the console does. tests/system/browser tests the console itself."""
    issuer = node.api("GET", "/login?issuer=corp", token="")
    verifier = secrets.token_urlsafe(32)
    challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=")
    common = {"redirect_uri": f"{node.url}/ui/", "nonce": secrets.token_urlsafe(32)}
    query = urlencode({**common, "response_type": "code", "client_id": issuer["client_id"],
                       "scope": issuer["scope"], "code_challenge": challenge,
                       "code_challenge_method": "S256"})
    reply = parse_qs(urlsplit(provider.sign_in(f"{issuer['authorization_endpoint']}?{query}", account)).query)
    body = {**common, "issuer": "corp", "code": reply["code"][0], "code_verifier": verifier}
    return str(node.api("POST", "/login", body, token="")["token"])


def follow_page(stage: Stage, shell: Shell, node: Node, tierkv: str) -> None:
    corp = Provider(stage, "corp", tierkv, consoles=(f"{node.url}/ui/",))
    ci = Provider(stage, "ci", tierkv, machines=(JOB,))
    blocks = [block.replace("https://id.example", f"{corp.url} --authority {corp.authority} --scope groups")
                   .replace("https://ci.example", f"{ci.url} --authority {ci.authority}")
              for block in blocks_of(PAGE) if block not in blocks_of(PAGE, "Pods")]
    add_corp, work_as_ann, add_ci, *others = blocks

    stage.write("client-secret", CLIENT_SECRET + "\n")
    shell.type(add_corp)
    corp.set_person("ann", email="ann@example.com", email_verified=True, groups=["staff", "shop"])
    stage.write("ann.token", session_token(node, corp, "ann") + "\n")
    shell.type(work_as_ann)

    shell.type(add_ci)
    stage.write("job.jwt", ci.machine_token(JOB) + "\n")
    stage.write("web.yaml", "port: 8080\n")
    shell.type("".join(others))
    expect("the users that are left", [user["name"] for user in node.api("GET", "/users")["users"]], ["root"])


def main(tierkv: str, tierkvd: str) -> None:
    with Stage("sign-in") as stage:
        cluster = Cluster(stage, tierkvd, *PATIENT)
        cluster.add_root()
        node = cluster.followers()[0]
        stage.environment |= {"TIERKV_ENDPOINTS": node.address, "TIERKV_TOKEN": ROOT_TOKEN}
        shell = Shell(stage, tierkv, tierkvd)
        try:
            follow_page(stage, shell, node, tierkv)
            Recipes(stage, shell, node, tierkv).follow_all()
        finally:
            shell.end()
        stage.check()


if __name__ == "__main__":
    main(*(os.path.abspath(program) for program in sys.argv[1:]))
