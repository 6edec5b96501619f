"""Results that no small run gives: the largest, the emptiest, and those with hostile names."""
from typing import Any, Callable

Json = dict[str, Any]

HOSTILE = ["</script><script>document.title='broken'</script>", "\"><img src=https://example.invalid/x>",
           "=1+1\t'a' & <!--", "W" * 300, "缓存策略" * 12, "a\u202eb\x1b[31m"]


def interval(mean: float, spread: float = 0.01) -> Json:
    return {"mean": mean, "low": mean * (1 - 2.5 * spread), "high": mean * (1 + 2.5 * spread),
            "values": [mean * (1 - spread), mean, mean * (1 + spread)]}


def about(command: str, text: str) -> Json:
    return {"about": {"command": command, "version": "0.2.0", "command_line": f"tierbench {command} {text}",
                      "started": "2026-01-02T03:04:05Z", "rounds": 3, "seeds": [1, 2, 3],
                      "machine": {"processor": text, "cores": 2, "memory_bytes": 2**34, "system": text}},
            "findings": [f"{text} wins."], "notes": [text]}


def simulate(names: list[str], capacities: list[int], ratio: Callable[[int, int], float]) -> Json:
    """`ratio` takes the indexes of policy and capacity."""
    results = [{"policy": name, "capacity": capacity, "share": capacity / 1e6, "misses": 9**(c % 9),
                "miss_ratio": ratio(p, c), "byte_miss_ratio": ratio(p, c),
                "intervals": {"miss_ratio": interval(ratio(p, c))},
                "miss_ratio_by_part": [ratio(p, c), None, ratio(p, c) / 2, ratio(p, c) / 3]}
               for p, name in enumerate(names) for c, capacity in enumerate(capacities)]
    return {"trace": names[0], "unit": "objects", "accesses": 4000, "keys": 1000, "unique_bytes": 1000,
            "parts": [1000, 2000, 3000, 4000], "parts_unit": "requests", "results": results,
            **about("simulate", names[0])}


def split(step: float, scale: float) -> Json:
    return {"hot_bytes": 2**20 * 1.5**step, "warm_bytes": 2**26, "cold_bytes": 2**30,
            "cost": scale * (0.02 + 0.004 * 1.5**step), "latency_us": scale * 900 / 1.45**step,
            "share_hot": 0.7, "share_warm": 0.2, "share_cold": 0.1}


def run(names: list[str], samples: int, scale: float = 1) -> Json:
    """Most numbers are multiples of `scale`."""
    def policy(name: str, factor: float) -> Json:
        hot = min(0.6 * factor, 0.8)
        latencies = {call: {"calls": 1000, "mean_us": 2 * us * factor, "p50_us": us * factor,
                            "p90_us": 3 * us * factor, "p99_us": 9 * us * factor,
                            "p99.9_us": 40 * us * factor}
                     for call, us in (("hot", 0.3), ("warm", 4), ("cold", 80), ("write", 2))}
        figures = {"reads_per_second": 3e5 * factor, "writes_per_second": 2e4 * factor, "share_hot": hot,
                   "share_warm": hot / 8, "share_cold": hot / 9, "read_mean_us": 30 * factor,
                   "read_p99_us": 700 * factor, "cost": 0.14 * factor}
        series = [{"seconds": (i + 1) / 10, "reads_per_second": factor, "share_hot": hot * (i + 1) / (i + 3),
                   "share_warm": hot / 8, "share_cold": 1 - hot / 8 - hot * (i + 1) / (i + 3),
                   "hot_bytes": 2**22 * factor, "warm_bytes": 2**24 * factor, "cold_bytes": 2**26 * factor}
                  for i in range(samples)]
        return {"policy": name, **latencies, "series": series,
                "intervals": {figure: interval(value) for figure, value in figures.items()},
                "curve": [{"bytes": 2**(18 + i), "miss_ratio": hot / (1 + i)} for i in range(9)],
                "splits": {"frontier": [split(i, factor) for i in range(14)],
                           "measured": split(7.3, factor * 1.3), "cheapest": split(7, factor),
                           "target_us": 70 * factor, "feasible": True, "memory_cost": 4.3 * factor}}
    return {"load": names[0], "cold": names[0], "threads": 2, "hot_bytes_max": 2**22, "warm_bytes_aim": 2**24,
            "prices": {"memory": 4, "ssd": 0.1, "hdd": 0.02}, **about("run", names[0]),
            "policies": [policy(name, scale * (1 + i / 20)) for i, name in enumerate(names)]}


def compare(subjects: list[str]) -> Json:
    verdicts = ["better", "worse", "differs", "noise", "equal", "unknown"]
    rows = [{"subject": subject, "figure": figure, "better": "lower", "a": interval(i / 100),
             "b": interval(0.2), "difference": interval(0.2 - i / 100, 0.1), "verdict": verdicts[i % 6]}
            for i, subject in enumerate(subjects) for figure in ("miss_ratio", subjects[0])]
    side = {"file": subjects[0], "load": subjects[-1], **about("simulate", subjects[0])}
    return {"a": side, "b": side, "compared": "simulate", "rows": rows, **about("compare", subjects[0])}


def with_numbers(value: Any, number: Any) -> Any:
    """Returns a copy in which every fraction is `number`."""
    if isinstance(value, dict):
        return {name: with_numbers(member, number) for name, member in value.items()}
    if isinstance(value, list):
        return [with_numbers(element, number) for element in value]
    return number if isinstance(value, float) else value
