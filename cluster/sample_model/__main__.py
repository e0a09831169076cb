"""Train, measure and serve the model of cluster/demo, which sends a support ticket to one of four teams.

usage: cluster/sample-model data DIR                             write the sample tickets
       cluster/sample-model train TICKETS BASE                   train a base model
       cluster/sample-model tune TICKETS BASE ADAPTER [SEED]     train a LoRA adapter for it
       cluster/sample-model measure TICKETS BASE ADAPTER REPORT  write the adapter's accuracy to a JSON file
       cluster/sample-model serve BASE ADAPTERS HOST:PORT        answer POST /NAME with the adapter ADAPTERS/NAME
"""

import hashlib
import json
import sys
from pathlib import Path

from . import classifier, folders, server, tickets


def tune(data: Path, base: Path, adapter: Path, seed: int = 0) -> None:
    folders.save_adapter(classifier.train_adapter(folders.load(base), tickets.read(data), seed), adapter)


def measure(data: Path, base: Path, adapter: Path, report: Path) -> None:
    tests, digest = tickets.read(data), hashlib.sha256(data.read_bytes()).hexdigest()
    accuracy, before = folders.load(base, adapter).accuracy(tests), folders.load(base).accuracy(tests)
    result = {"suite": "held-out", "tests": digest, "samples": len(tests), "metrics": {"accuracy": accuracy}}
    report.write_text(json.dumps(result) + "\n")
    print(f"accuracy {accuracy:.2f} on {len(tests)} tickets; the base model alone has {before:.2f}")


def main(arguments: list[str]) -> int:
    match arguments:
        case ["data", folder]:
            tickets.write(Path(folder))
        case ["train", data, base]:
            folders.save_base(classifier.train_base(tickets.read(Path(data))), Path(base))
        case ["tune", data, base, adapter, *seed] if len(seed) <= 1:
            tune(Path(data), Path(base), Path(adapter), *map(int, seed))
        case ["measure", data, base, adapter, report]:
            measure(Path(data), Path(base), Path(adapter), Path(report))
        case ["serve", base, adapters, address]:
            server.serve(Path(base), Path(adapters), address)
        case ["-h" | "--help"]:
            print(__doc__, end="")
        case _:
            print(__doc__, end="", file=sys.stderr)
            return 64
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (OSError, ValueError) as error:
        sys.exit(f"cluster/sample-model {' '.join(sys.argv[1:])}: {error} (see --help)")
