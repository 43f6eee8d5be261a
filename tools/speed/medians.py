"""Prints the medians of the rounds in a file. Each line has the case, the server, and a result of rmqload or grpcload."""

import sys
from collections import defaultdict
from pathlib import Path
from statistics import median

COLUMNS = ("msgs_per_s", "server_cpu_us_per_msg", "p99_ms", "p999_ms")


def main(path: Path) -> None:
    rounds: dict[str, list[dict[str, str]]] = defaultdict(list)
    for line in path.read_text().splitlines():
        case, server, step, *fields = line.split()
        rounds[f"{case} {step} {server}"].append(dict(field.split("=", 1) for field in fields if "=" in field))
    for name, results in rounds.items():
        medians = [f"{key}={median(float(result[key]) for result in results):g}" for key in COLUMNS if key in results[0]]
        failed = sum(int(result.get(key, "0")) for result in results for key in ("bad", "wrong"))
        print(f"{name:40}", *medians, f"failed={failed}")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
