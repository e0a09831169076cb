"""Compares the model that a Trainer has loaded with the base that its run names."""

from __future__ import annotations

import json
import logging
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ._folder import manifests
from ._search import registration
from .errors import MismatchError

if TYPE_CHECKING:
    from ._ledger import Ledger

log = logging.getLogger("tally_ledger.transformers")

# Transformers loads the first of these that exists.
DEFAULT_NAMES = (
    "model.safetensors",
    "model.safetensors.index.json",
    "pytorch_model.bin",
    "pytorch_model.bin.index.json",
)


def folder_of(model: Any) -> Path | None:
    """Return the folder from which Transformers loaded the model, or None if it is unknown."""
    config = getattr(model, "config", None)
    name = str(getattr(config, "_name_or_path", ""))
    if not name:
        return None
    if Path(name).is_dir():
        return Path(name)
    from huggingface_hub import try_to_load_from_cache  # a dependency of Transformers

    try:  # Newer versions of Transformers do not keep the commit; "main" is then assumed.
        revision = getattr(config, "_commit_hash", None)
        found = try_to_load_from_cache(name, "config.json", revision=revision)
    except ValueError:  # the name is a path that has been removed
        return None
    return Path(found).parent if isinstance(found, str) else None


def registered(ledger: Ledger, base: str) -> dict[str, Any] | None:
    """Return the registration of what a run on `base` must load: for an adapter, its base."""
    subject = base if "/" in base or "@" in base else f"base/{base}"
    if not subject.startswith(("base/", "model/")):  # a draft resolves the hub id
        subject = ledger.draft("base status", base=base, status="advisory", dry_run=True)["subject"]
    if found := registration(ledger, subject):
        _, event = found
        version = event.get("version_registered")
        if version and version.get("kind") == "VERSION_KIND_ADAPTER" and "base_model" in version:
            return registered(ledger, version["base_model"])
        if version or "base_model_registered" in event:
            return event
    return None


def digests(artifact: dict[str, Any], kind: str) -> set[str]:
    return {alias["digest"] for alias in artifact.get("aliases", []) if alias["kind"] == kind}


def folder_digests(ledger: Ledger, folder: Path, kind: str) -> set[str]:
    draft = ledger.draft("base register", folder, base="loaded", dry_run=True)
    return digests(draft["artifacts"][0], kind)


def default_files(folder: Path, selected: str | None) -> set[str]:
    """Return the files of weights that Transformers loads unless it is told otherwise."""
    adapter = {file.name for file in folder.glob("adapter_model.*")}
    for name in (selected,) if selected else DEFAULT_NAMES:
        if (folder / name).is_file():
            index = json.loads((folder / name).read_bytes()) if name.endswith(".json") else {}
            shards = index.get("weight_map", {}).values()
            return {str(Path(each)) for each in (name, *shards, *adapter)}
    return set()


def file_digests(ledger: Ledger, folder: Path, names: set[str], kind: str) -> set[str]:
    """Return the digests of these files, or none unless all of them are inside the folder."""
    if not names or not names <= {str(file.relative_to(folder)) for file in folder.rglob("*")}:
        return set()
    with tempfile.TemporaryDirectory() as links:
        for name in names:
            Path(links, name).parent.mkdir(parents=True, exist_ok=True)
            Path(links, name).symlink_to(folder.resolve() / name)
        return folder_digests(ledger, Path(links), kind)


def check_base(ledger: Ledger, base: str, model: Any) -> None:
    """Raise MismatchError unless the model was loaded from the files or the weights of `base`."""
    folder, event = folder_of(model), registered(ledger, base)
    if folder is None or event is None:
        log.warning("cannot find the loaded model's files, so they are not compared with %s", base)
        return
    artifact = event["artifacts"][0]
    if any(one.root == artifact["manifest_root"] for one in manifests(folder)):
        return
    # The older digest ignores paths, so it cannot tell the main weights from a checkpoint's.
    kind = "weights-primary" if digests(artifact, "weights-primary") else "weights"
    found, known = folder_digests(ledger, folder, kind), digests(artifact, kind)
    # Unknown weights could be the loaded ones. However, the hub's snapshot of the registered commit
    # gains files whenever a program downloads more of them.
    commit = event.get("base_model_registered", {}).get("revision")
    grown = folder.parts[-2:] == ("snapshots", commit)
    if found & known and not grown:
        selected = getattr(model.config, "transformers_weights", None)
        names = default_files(folder, selected)
        # Copies in other formats may differ, and selected files may not be the primary ones.
        if found - known or selected or any("/" in name for name in names):
            found = file_digests(ledger, folder, names, kind)
    if not (found & known and (found <= known or grown)):
        raise MismatchError(
            f"the run names the base {base}, but the model in {folder} is not that artifact",
            "name the base that was loaded, or register it; if the model came from another "
            "revision or cache, load it from that folder or pass check_base=False",
        )
    log.warning("%s has the weights of %s, but other files differ", folder, base)
