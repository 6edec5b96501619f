"""Types the recipes of docs/operating/providers.md against a mock that signs tokens of each provider's shape.

Each recipe must admit its person or job with exactly one role, and refuse a stranger of the same provider.
"""
import json
import os
from typing import Any

from harness import Node, Stage, expect
from mock_provider import MockProvider
from oidc_provider import CLIENT_SECRET
from shell import Shell, blocks_of

PAGE = "docs/operating/providers.md"
TENANT, CLIENT = "a1b2c3d4-0000-4000-8000-000000000001", "client-4711"
ANN = "ann@example.com"
Claims = dict[str, Any]


class Recipes:
    def __init__(self, stage: Stage, shell: Shell, node: Node, tierkv: str) -> None:
        self.stage, self.shell, self.node = stage, shell, node
        self.mock = MockProvider(stage, tierkv)
        self.issuer = self.url = ""

    def type(self, heading: str, issuer: str, original_url: str) -> list[str]:
        """Types the first block of a recipe, and returns the others."""
        self.issuer, self.url = issuer, self.mock.add_issuer(original_url)
        first, *others = blocks_of(PAGE, heading)
        first = first.replace("https://", f"{self.mock.url}/")
        self.shell.type(first.replace(" --url ", f" --authority {self.mock.authority} --url "))
        return others

    def redeem(self, claims: Claims, user_info: Claims) -> tuple[int, bytes]:
        token = self.mock.sign({"iss": self.url, "nonce": "n", **claims})
        self.mock.documents["/token"] = {"id_token": token, "access_token": "access", "token_type": "Bearer"}
        self.mock.documents["/userinfo"] = {"sub": claims["sub"], **user_info}
        body = {"issuer": self.issuer, "code": "c", "code_verifier": "v", "redirect_uri": "r", "nonce": "n"}
        return self.node.request("POST", "/login", body | {"iss": None}, token="")

    def expect_person(self, name: str, scope: str, claims: Claims, rights: Claims, info: Claims) -> None:
        """Only `rights` in the token, or `info` in UserInfo, tell the person from a stranger."""
        expect("the scope", self.node.api("GET", f"/login?issuer={self.issuer}")["scope"], scope)
        expect("a stranger's status", self.redeem(claims, {})[0], 403)
        status, body = self.redeem(claims | rights, info)
        expect(f"the status of {body!r}", status, 200)
        caller = self.node.api("GET", "/whoami", token=json.loads(body)["token"])
        expect("the caller", (caller["user"], caller["roles"]), (f"{self.issuer}:{name}", ["shop-dev"]))

    def job_token(self, claims: Claims) -> str:
        return self.mock.sign({"iss": self.url, "aud": "tierkv", **claims})

    def expect_job(self, role: str, claims: Claims, *strangers: Claims) -> None:
        """The job's token is in job.jwt. Each stranger differs from the job in some claims."""
        self.shell.type(f"tierkv --id-token-file job.jwt whoami # …{self.issuer}:{claims['sub']}…{role}…")
        for stranger in strangers:
            body = {"id_token": self.job_token(claims | stranger)}
            expect(f"the status of {stranger}", self.node.request("POST", "/login", body, token="")[0], 403)
        longest_ms = self.node.api("GET", f"/issuers/{self.issuer}")["longest_session_ms"]
        expect("the session is short", 0 < longest_ms <= 3_600_000, True)

    def keycloak(self) -> None:
        realm_roles, = self.type("Keycloak", "keycloak", "https://keycloak.example/realms/acme")
        claims = {"sub": "f81d4fae", "aud": "tierkv", "azp": "tierkv", "typ": "ID",
                  "preferred_username": "ann", "email": ANN, "email_verified": False}
        self.expect_person("ann", "openid profile", claims, {"groups": ["/shop"]}, {})
        self.shell.type(realm_roles)
        self.expect_person("ann", "openid profile", claims, {"realm_access": {"roles": ["shop"]}}, {})

    def entra(self) -> None:
        self.type("Entra ID", "entra", f"https://login.microsoftonline.com/{TENANT}/v2.0")
        claims = {"sub": "AAAAAIkzqFVr", "aud": CLIENT, "tid": TENANT, "oid": "66f3-3332", "ver": "2.0",
                  "preferred_username": ANN}
        self.expect_person(ANN, "openid profile", claims, {"roles": ["shop"]}, {})

    def okta(self) -> None:
        self.type("Okta", "okta", "https://acme.okta.com")
        claims = {"sub": "00u1", "aud": CLIENT, "ver": 1, "amr": ["pwd"], "preferred_username": ANN}
        self.expect_person(ANN, "openid profile groups", claims, {}, {"groups": ["Everyone", "shop"]})

    def google(self) -> None:
        self.type("Google", "google", "https://accounts.google.com")
        claims = {"sub": "1076915035", "aud": CLIENT, "azp": CLIENT, "email": ANN, "email_verified": True}
        self.expect_person(ANN, "openid email", claims, {"hd": "example.com"}, {})

    def github(self) -> None:
        fetch, = self.type("GitHub Actions", "github", "https://token.actions.githubusercontent.com")
        claims = {"sub": "repo:acme/shop:ref:refs/heads/main", "repository": "acme/shop",
                  "repository_id": "4711", "ref": "refs/heads/main", "actor": "ann", "run_id": "17"}
        self.mock.documents["/job?api-version=2.0&audience=tierkv"] = {"value": self.job_token(claims)}
        self.shell.type(f"export CURL_CA_BUNDLE={self.mock.authority} ACTIONS_ID_TOKEN_REQUEST_TOKEN=t "
                        f"ACTIONS_ID_TOKEN_REQUEST_URL='{self.mock.url}/job?api-version=2.0'\n{fetch}")
        self.expect_job("shop-ci", claims, {"repository_id": "666"}, {"ref": "refs/heads/other"})

    def gitlab(self) -> None:
        save, = self.type("GitLab", "gitlab", "https://gitlab.com")
        claims = {"sub": "project_path:acme/shop:ref_type:branch:ref:main", "project_id": "4711",
                  "ref": "main", "ref_type": "branch", "user_login": "ann", "job_id": "17"}
        self.shell.type(f"JOB_JWT={self.job_token(claims)}\n{save}")
        self.expect_job("shop-ci", claims, {"project_id": "666"}, {"ref_type": "tag"}, {"ref": "other"})

    def eks(self) -> None:
        original = "https://oidc.eks.us-west-2.amazonaws.com/id/8EBD00BAE"
        os.chmod(self.stage.write("aws", f"#!/bin/sh\necho {self.mock.add_issuer(original)}\n"), 0o700)
        self.type("EKS", "eks", original)
        claims = {"sub": "system:serviceaccount:shop:web", "aud": ["tierkv"],
                  "kubernetes.io": {"namespace": "shop", "pod": {"name": "web-0"}}}
        for _ in ("this week", "next week"):
            self.stage.write("job.jwt", self.job_token(claims))
            self.expect_job("shop-host", claims, {"sub": "system:serviceaccount:bank:web"})
            self.mock.rotate_key()

    def follow_all(self) -> None:
        """The roles shop-dev and shop-ci, and the issuer corp, must exist."""
        self.stage.write("client-secret", CLIENT_SECRET + "\n")
        self.shell.type(f"TENANT={TENANT} CLIENT={CLIENT}\ntierkv role add shop-host")
        # The mock sends no iss with its codes, so the console can have only one provider at a time.
        self.node.api("DELETE", "/issuers/corp")
        for recipe in self.keycloak, self.entra, self.okta, self.google, self.github, self.gitlab, self.eks:
            recipe()
            self.node.api("DELETE", f"/issuers/{self.issuer}")
