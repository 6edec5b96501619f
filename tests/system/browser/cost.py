"""What an action costs the page: counted, which does not depend on the speed of the machine, or timed."""
from typing import Any, Callable

from chromium import Chromium

Action = Callable[[], object]
OWN_SCRIPTS = "/ui/"


def metric(browser: Chromium, name: str) -> float:
    metrics = browser.call("Performance.getMetrics")["metrics"]
    return float(next(entry["value"] for entry in metrics if entry["name"] == name))


def hold_timers(browser: Chromium, above_ms: int) -> None:
    """Longer timers wait for `release_timers`. Otherwise a slow machine would count more polls."""
    browser.call("Page.addScriptToEvaluateOnNewDocument", runImmediately=True, source=f"""
        if (!window.releaseTimers) {{
            const real = setTimeout, released = new Promise(resolve => window.releaseTimers = resolve);
            window.setTimeout = (run, ms) => real(ms > {above_ms} ? () => released.then(run) : run, ms);
        }}""")


def release_timers(browser: Chromium) -> None:
    browser.evaluate("releaseTimers()")


def allocated(node: dict[str, Any], is_own: bool = False) -> int:
    """Sums the bytes in a tree of calls, without those of the test's own scripts."""
    is_own = is_own or OWN_SCRIPTS in node["callFrame"]["url"]
    return is_own * int(node["selfSize"]) + sum(allocated(child, is_own) for child in node["children"])


def counted(browser: Chromium, action: Action, rest_ms: int) -> dict[str, float]:
    """Includes timers of up to `rest_ms`, and holds the others. Built-in functions show as allocations."""
    hold_timers(browser, rest_ms)
    browser.call("Profiler.enable")
    browser.call("Profiler.startPreciseCoverage", callCount=True)
    browser.call("HeapProfiler.startSampling", samplingInterval=1024,
                 includeObjectsCollectedByMajorGC=True, includeObjectsCollectedByMinorGC=True)
    layouts = metric(browser, "LayoutCount")
    action()
    browser.draw(rest_ms)
    heap = browser.call("HeapProfiler.stopSampling")["profile"]["head"]
    scripts = browser.call("Profiler.takePreciseCoverage")["result"]
    browser.call("Profiler.disable")
    return {
        "calls": sum(function["ranges"][0]["count"] for script in scripts if OWN_SCRIPTS in script["url"]
                     for function in script["functions"]),
        "allocated_kib": allocated(heap) // 1024,
        "layouts": metric(browser, "LayoutCount") - layouts,
        "elements": browser.evaluate("document.querySelectorAll('*').length"),
    }


def processor_ms(browser: Chromium, action: Action) -> float:
    """Returns the processor time of the tab's main thread, up to the next frame."""
    before_s = metric(browser, "TaskDuration")
    action()
    browser.draw()
    return 1000 * (metric(browser, "TaskDuration") - before_s)
