"""Stands in for providers that no test can run. It signs any claims, and checks no secret."""
import base64
import json
import ssl
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any

from harness import Stage

DISCOVERY = "/.well-known/openid-configuration"


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class MockProvider:
    """Serves `documents` by HTTPS, whatever the method. Its CA is the file `authority`."""

    def __init__(self, stage: Stage, tierkv: str) -> None:
        self.stage = stage
        self.documents: dict[str, Any] = {}
        self.key = ""
        self.rotate_key()
        folder = stage.folder / "mock-certificates"
        stage.run(tierkv, "certificates", "init", f"--folder={folder}")
        stage.run(tierkv, "certificates", "node", "mock", f"--folder={folder}")
        self.authority = folder / "ca.pem"
        address = stage.free_address()
        self.url = f"https://{address}"
        documents = self.documents

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.rfile.read(int(self.headers.get("content-length", 0)))
                body = json.dumps(documents[self.path]).encode()
                self.send_response(200)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

        host, port = address.split(":")
        server = ThreadingHTTPServer((host, int(port)), Handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "mock.pem", folder / "mock.key")
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, daemon=True).start()

    def rotate_key(self) -> None:
        self.key += "k"
        self.stage.run("openssl", "genrsa", "-out", self.key, "2048")
        modulus = self.stage.run("openssl", "rsa", "-in", self.key, "-noout", "-modulus").partition("=")[2]
        self.documents["/keys"] = {"keys": [{"kty": "RSA", "kid": self.key, "e": "AQAB",
                                             "n": base64url(bytes.fromhex(modulus.strip()))}]}

    def add_issuer(self, original: str) -> str:
        """Returns the URL that takes the place of a provider's `original` one."""
        path = original.removeprefix("https:/")
        self.documents[path + DISCOVERY] = {
            "issuer": self.url + path, "jwks_uri": f"{self.url}/keys",
            **{f"{name}_endpoint": f"{self.url}/{name}" for name in ("authorization", "token", "userinfo")}}
        return self.url + path

    def sign(self, claims: dict[str, Any]) -> str:
        now = int(time.time())
        parts = {"alg": "RS256", "typ": "JWT", "kid": self.key}, {"iat": now, "exp": now + 300, **claims}
        text = ".".join(base64url(json.dumps(part).encode()) for part in parts)
        self.stage.run("openssl", "dgst", "-sha256", "-sign", self.key, "-out", "signature",
                       self.stage.write("unsigned", text))
        return f"{text}.{base64url((self.stage.folder / 'signature').read_bytes())}"
