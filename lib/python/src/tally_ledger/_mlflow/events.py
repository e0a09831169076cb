"""Builds the events that register a version of MLflow."""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .._present import subject
from .._tally import lib
from ..errors import DeniedError, InvalidError, MalformedError, NotFoundError, StaleError
from .tags import AUTHORS_TAG, BASE_TAG, TAKEN, TIER_TAG

if TYPE_CHECKING:
    from .._ledger import Ledger

# Every version in a ledger has a base. This placeholder is the base of models that have none.
NO_BASE = "base/none"
NO_BASE_ROOT = hashlib.sha256(b"tally: no base model").hexdigest()  # no folder has this root
DEFAULT_TIER = "low"
NAMES_LEVEL = 8  # the feature level from which an event can name authors
# MLflow's flavours whose models have no base unless a tag names one.
STANDALONE = {"catboost", "lightgbm", "onnx", "prophet", "sklearn", "statsmodels", "xgboost"}


def behalf(ledger: Ledger, event: dict[str, Any]) -> dict[str, Any]:
    signers = ledger.signers
    return event | ({"on_behalf_of": f"principal/{signers[1]}"} if len(signers) > 1 else {})


def _create(ledger: Ledger, event: dict[str, Any]) -> None:
    try:
        ledger.record(behalf(ledger, event), record_denial=False)
    except DeniedError as denial:
        if "subject_exists" not in denial.rules:
            raise


def create_placeholder(ledger: Ledger) -> None:
    """Register the base of the models that have none, unless it exists."""
    _create(ledger, ledger.draft("base register", NO_BASE_ROOT, base=NO_BASE, name="no base"))


def flavours_of(folder: str | Path) -> set[str]:
    """Return the flavours in a folder's MLmodel file. Without PyYAML, they are unknown."""
    try:
        import yaml  # MLflow requires it, but the import of a folder tree does not
    except ImportError:
        return set()
    try:
        return set(yaml.safe_load(Path(folder, "MLmodel").read_bytes())["flavors"])
    except (OSError, yaml.YAMLError, LookupError, TypeError):
        return set()


def version_options(folder: str | Path, named: str | None) -> dict[str, Any]:
    """Return the options of `tally register` for a version's files and its base, if known."""
    flavours = flavours_of(folder)
    standalone = bool(flavours & STANDALONE)
    base = named or (NO_BASE if standalone else None)
    if base and "/" not in base:  # a hub id is resolved when the version is registered
        base = subject("base", base)
    if not base:
        raise InvalidError(
            "the version's base model is unknown",
            "name it in the version's or the model's tag tally.base, or set that tag to 'none' "
            "if the model was trained from scratch",
        )
    if standalone or base == NO_BASE:
        # The kind excludes adapters. MLmodel identifies a model whatever its files are called.
        return {"base": base, "kind": "full", "any_files": bool(flavours)}
    return {"base": base}


def named_base(ledger: Ledger, model: str, number: object, tags: dict[str, str]) -> str | None:
    """Return the base in a version's tags, or else the one with which an import recorded it."""
    if BASE_TAG in tags:
        return tags[BASE_TAG]
    found = registered(ledger, f"model/{model}/version/{number}")
    return base_of(found[1]) if found else None


def named_authors(value: str | None) -> set[str]:
    """Return the subjects of the principals in a value of the tag tally.authors."""
    names = (name.strip() for name in (value or "").split(","))
    return {"principal/" + name.removeprefix("principal/") for name in names if name}


def user_as_author(ledger: Ledger, user: str | None) -> set[str]:
    """Return the principal of the MLflow user, if there is one and the ledger can name it."""
    if not user or ledger._ask(lambda it: it.feature_level, lib.tally_client_status) < NAMES_LEVEL:
        return set()
    principal = f"principal/{ledger.signers[1] if len(ledger.signers) > 1 else user}"
    try:
        ledger._ask(bool, lib.tally_client_subject, principal.encode())
    except (InvalidError, MalformedError, NotFoundError):
        return set()
    return {principal}


def draft_version(
    ledger: Ledger, folder: str, model: str, version: Any, tags: dict[str, str], starters: set[str]
) -> dict[str, Any]:
    """Build a version's event, and record its model and the placeholder base if necessary.

    The `starters` are further authors, unless somebody else has registered the version already.
    """
    options = version_options(folder, named_base(ledger, model, version.version, tags))
    authors = named_authors(tags.get(AUTHORS_TAG))
    if starters and not registered(ledger, f"model/{model}/version/{version.version}"):
        authors |= starters
    options["authors"] = sorted(authors) or None
    about = {"name": version.name, "risk_tier": tags.get(TIER_TAG, DEFAULT_TIER)}
    creation = ledger.draft("model create", model=model, owner=ledger.signers[-1], **about)
    if options["base"] == NO_BASE:
        create_placeholder(ledger)
    try:
        event = ledger.draft(
            "register", folder, model=model, version=str(version.version), **options
        )
    except (InvalidError, NotFoundError) as error:
        how = "in MLflow, the version's or the model's tag tally.base names the base model"
        if options["authors"]:
            how += f", and {AUTHORS_TAG} names registered principals"
        raise InvalidError(error.why, how) from error
    _create(ledger, creation)  # only now, so that an invalid version leaves no model behind
    return behalf(ledger, event)


def root_of(event: dict[str, Any]) -> str:
    """Return the manifest root that a registration records."""
    return str(event["artifacts"][0]["manifest_root"])


def base_of(event: dict[str, Any]) -> str:
    """Return the base that a registration names."""
    return str(event["version_registered"]["base_model"])


def authors_of(event: dict[str, Any]) -> set[str]:
    """Return the authors that a registration names."""
    return set(event["version_registered"].get("authors", ()))


def registered(ledger: Ledger, version: str) -> tuple[int, dict[str, Any]] | None:
    """Return the index and the event of a version's registration, given its subject."""
    for record in ledger.follow(subject=version, wait=False):
        earlier = record["event"]["event"]
        allowed = record["event"]["decision"]["verdict"] == "VERDICT_ALLOW"
        if allowed and "version_registered" in earlier and earlier["subject"] == version:
            return int(record["index"]), earlier
    return None


def recorded_as(ledger: Ledger, event: dict[str, Any], next_number: int) -> int:
    """Return the index of an earlier registration of the same version, artifact and base.

    Otherwise raise an error with a remedy that works in MLflow, where users cannot choose a
    version's number. `next_number` is the one that MLflow would give to a further version.
    """
    version = event["subject"]
    if not (found := registered(ledger, version)):
        raise StaleError(f"the node that responded does not have {version} yet")
    index, earlier = found
    is_same = root_of(earlier) == root_of(event) and base_of(earlier) == base_of(event)
    if is_same and authors_of(event) <= authors_of(earlier):
        return index
    if is_same:
        other, how = "other authors", "create a new version that names these authors"
    elif root_of(earlier) == root_of(event):
        other, how = "another base", f"set the version's tag {BASE_TAG} to {base_of(earlier)}"
    elif registered(ledger, f"{version.rpartition('/')[0]}/{next_number}"):
        other = "other files"
        how = (
            f"the next number, {next_number}, is taken too, so copy the version with "
            "copy_model_version to a model name that the ledger does not have"
        )
    else:
        other = "other files"
        how = (
            "copy the version to the same model with copy_model_version, or create it again; "
            f"MLflow then gives it the free number {next_number}"
        )
    raise DeniedError(
        f"the ledger already has {version} with {other} ({TAKEN})", how, [TAKEN], None
    )
