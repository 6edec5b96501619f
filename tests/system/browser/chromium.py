"""Drives the tabs of a headless Chromium by the DevTools protocol, over a pair of pipes."""
import base64
import json
import os
import select
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

WAIT_S_MAX = 300
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--disable-extensions",
         "--disable-dev-shm-usage", "--hide-scrollbars", "--remote-debugging-pipe"]
KEY_CODES = {"Backspace": 8, "Tab": 9, "Enter": 13, "Escape": 27, "End": 35, "Home": 36, "ArrowLeft": 37,
             "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40, "Delete": 46, "/": 191}
MODIFIERS = {"Control": 2, "Shift": 8}
REPLACED = ("Inspected target navigated", "Execution context was destroyed")


class PageReplaced(RuntimeError):
    """A navigation or a reload has overtaken the call."""


class Chromium:
    """Keeps all its files in `folder`. `events` has what happened since the page was opened."""

    def __init__(self, folder: Path) -> None:
        program = shutil.which("chromium") or sys.exit("chromium is missing: run deploy/install test")
        # As root it does not start with its sandbox.
        flags = [*FLAGS, *(["--no-sandbox"] if os.geteuid() == 0 else []), f"--user-data-dir={folder}/data"]
        homes = {name: str(folder) for name in ("HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME")}
        self.log = folder / "chromium.log"
        with self.log.open("wb") as log:
            # It reads descriptor 3 and writes descriptor 4.
            self.process = subprocess.Popen(
                ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", program, *flags, "about:blank"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env={**os.environ, **homes})
        self.received = b""
        self.last_id = 0
        self.session = ""
        self.events: list[dict[str, Any]] = []
        self.agrees_to_leave = True

    def attach(self) -> str:
        """Opens a tab, and returns its target id. Calls go to the tab that `session` names."""
        target: str = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        return target

    def close(self) -> None:
        """Chromium ends when its pipe closes."""
        try:
            self.process.communicate(timeout=WAIT_S_MAX)
        finally:
            self.process.kill()

    def receive(self) -> dict[str, Any]:
        assert self.process.stdout
        parts = [self.received]
        while b"\0" not in parts[-1]:
            ready = select.select([self.process.stdout], [], [], WAIT_S_MAX)[0]
            parts.append(os.read(self.process.stdout.fileno(), 1 << 20) if ready else b"")
            if not parts[-1]:
                raise ConnectionError("Chromium does not answer:\n" + self.log.read_text(errors="replace"))
        text, _, self.received = b"".join(parts).partition(b"\0")
        message: dict[str, Any] = json.loads(text)
        if "method" in message:
            self.events.append(message)
        if message.get("method") == "Page.javascriptDialogOpening":
            self.send({"id": 0, "method": "Page.handleJavaScriptDialog", "sessionId": message["sessionId"],
                       "params": {"accept": self.agrees_to_leave}})
        return message

    def send(self, request: dict[str, Any]) -> None:
        assert self.process.stdin
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        self.process.stdin.flush()

    def call(self, method: str, **parameters: Any) -> Any:
        self.last_id += 1
        request = {"id": self.last_id, "method": method, "params": parameters}
        if self.session and not method.startswith(("Browser.", "Target.")):
            request["sessionId"] = self.session
        self.send(request)
        while (answer := self.receive()).get("id") != self.last_id:
            pass
        if "error" in answer:
            kind = PageReplaced if answer["error"]["message"].startswith(REPLACED) else RuntimeError
            raise kind(f"{method}: {answer['error']}")
        return answer["result"]

    def seen(self, method: str) -> list[Any]:
        return [event["params"] for event in self.events if event["method"] == method]

    def wait_for(self, method: str, **wanted: Any) -> None:
        while not any(wanted.items() <= event.items() for event in self.seen(method)):
            self.receive()

    def evaluate(self, expression: str) -> Any:
        """If the page is replaced meanwhile, the new page answers."""
        parameters = {"expression": expression, "returnByValue": True, "awaitPromise": True}
        try:
            answer = self.call("Runtime.evaluate", **parameters)
        except PageReplaced:
            answer = self.call("Runtime.evaluate", **parameters)
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{expression[:200]}: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def draw(self, rest_ms: int = 0) -> None:
        """Waits for the next frame, and then for the page's timers of up to `rest_ms`."""
        self.evaluate(f"new Promise(done => requestAnimationFrame(() => setTimeout(done, {rest_ms})))")

    def emulate(self, width: int = 1000, scheme: str = "light") -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1,
                  mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def open(self, path: Path) -> None:
        self.events.clear()
        self.call("Page.navigate", url=path.as_uri())
        self.wait_for("Page.loadEventFired")

    def click(self, selector: str) -> None:
        x, y = self.evaluate(f"""{{
            const element = document.querySelector({json.dumps(selector)});
            element.scrollIntoView({{block: 'center'}});
            const box = element.getBoundingClientRect();
            [box.x + box.width / 2, box.y + box.height / 2] }}""")
        self.click_at(x, y)

    def click_at(self, x: float, y: float) -> None:
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def press(self, *chords: str) -> None:
        """Presses keys such as "Enter", "x" or "Shift+Tab"."""
        for chord in chords:
            *held, key = chord.split("+")
            text = "\r" if key == "Enter" else key if len(key) == 1 and not held else ""
            for kind in ("keyDown", "keyUp"):
                self.call("Input.dispatchKeyEvent", type=kind, key=key, text=text,
                          windowsVirtualKeyCode=KEY_CODES.get(key) or ord(key.upper()),
                          modifiers=sum(MODIFIERS[name] for name in held))

    def type(self, text: str) -> None:
        self.call("Input.insertText", text=text)

    def screenshot(self) -> bytes:
        """Returns the whole page as PNG."""
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        answer = self.call("Page.captureScreenshot", captureBeyondViewport=True, optimizeForSpeed=True,
                           clip={**size, "scale": 1})
        return base64.b64decode(answer["data"])

    def pdf(self) -> bytes:
        return base64.b64decode(self.call("Page.printToPDF", paperWidth=8.27, paperHeight=11.69)["data"])
