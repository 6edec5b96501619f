"""What all threads of the year share: the waits and errors of the present phase, and the first failure."""
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable


class Ended(Exception):
    """Ends a background thread."""


class Record:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.waits_s: dict[str, float] = {}
        self.errors: Counter[str] = Counter()
        self.failure = ""
        self.has_ended = threading.Event()

    def waited(self, kind: str, began: float) -> None:
        with self.lock:
            self.waits_s[kind] = max(self.waits_s.get(kind, 0), time.monotonic() - began)

    def error(self, text: str) -> None:
        """Counts an answer that users should not get, although it loses nothing."""
        with self.lock:
            self.errors[text] += 1

    def take(self) -> tuple[dict[str, float], Counter[str]]:
        """Returns the worst wait of each kind, and the errors, since the last call."""
        with self.lock:
            taken = self.waits_s, self.errors
            self.waits_s, self.errors = {}, Counter()
        return taken

    def fail(self, text: str) -> None:
        """Ends the year. The main thread raises the first failure at its next pause or request."""
        with self.lock:
            self.failure = self.failure or text
        self.has_ended.set()

    def pause(self, seconds: float = 0) -> None:
        if not self.has_ended.wait(max(seconds, 0)):
            return
        if threading.current_thread() is threading.main_thread():
            raise AssertionError(self.failure)
        raise Ended

    def every(self, seconds: float, action: Callable[[], object]) -> "Routine":
        return Routine(self, seconds, action)


class Routine:
    """Repeats an action on a thread of its own. An exception of the action fails the year."""

    def __init__(self, record: Record, seconds: float, action: Callable[[], object]) -> None:
        self.record, self.seconds, self.action = record, seconds, action
        self.goes_on = True
        self.thread = threading.Thread(target=self.repeat, daemon=True)
        self.thread.start()

    def repeat(self) -> None:
        try:
            while self.goes_on:
                began = time.monotonic()
                self.action()
                self.record.pause(began + self.seconds - time.monotonic())
        except Ended:
            pass
        except AssertionError as error:
            self.record.fail(str(error))
        except Exception:
            self.record.fail(traceback.format_exc())

    def stop(self) -> None:
        """Returns when the last action has ended."""
        self.goes_on = False
        self.thread.join()
        self.record.pause()
