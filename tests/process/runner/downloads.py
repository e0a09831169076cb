"""The downloads that the console prepares."""

import io
import zipfile
from pathlib import Path
from typing import Any

from runner.http_api import Client, Response
from support import check, until


def start(client: Client, query: str) -> str:
    """Return the id of the download `report=QUERY`."""
    return str(client.ask(f"/api/download/start?report={query}").json()["id"])


def finish(client: Client, job: str) -> Response:
    """Return the last state of a download, which is a problem if it has failed."""

    def ended() -> Response | None:
        client.send("GET", f"/api/download/state?id={job}")
        state = client.receive("GET", "/api/download/state")
        return state if state.json().get("ready", True) else None

    state: Response = until(ended, "the download ends")
    return state


def fetch(client: Client, query: str) -> tuple[dict[str, Any], bytes]:
    """Return the last state and the file of a download that must succeed."""
    job = start(client, query)
    state = finish(client, job)
    check(state.status == 200, f"{query}: {state!r:.900}")
    content = client.ask(f"/api/download/file?id={job}").body
    check(state.json()["size"] == len(content), f"{query} has another size than {state.json()}")
    return state.json(), content


def files_of(source: bytes | Path) -> dict[str, bytes]:
    """Return the files of a zip file or of a folder by their paths."""
    if isinstance(source, Path):
        return {str(path.relative_to(source)): path.read_bytes() for path in source.rglob("*") if path.is_file()}
    with zipfile.ZipFile(io.BytesIO(source)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}
