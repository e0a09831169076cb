"""Converts MLflow's names to those of the ledger."""

from __future__ import annotations

import hashlib
import os
import re

from mlflow.entities.model_registry.model_version_stages import get_canonical_stage
from mlflow.exceptions import MlflowException


def environments() -> dict[str, str]:
    """Parse TALLY_ALIASES, which maps aliases to environments: champion=production,..."""
    return _pairs("TALLY_ALIASES", "ALIAS", "")


def stages() -> dict[str, str]:
    """Parse TALLY_STAGES, which maps MLflow's stages to environments."""
    pairs = _pairs("TALLY_STAGES", "STAGE", "Production=production")
    if not {stage.lower() for stage in pairs} <= {"staging", "production"}:
        raise MlflowException(
            f"tally: TALLY_STAGES may name only Staging and Production, but has {', '.join(pairs)}"
        )
    return {get_canonical_stage(stage): environment for stage, environment in pairs.items()}


def _pairs(variable: str, what: str, default: str) -> dict[str, str]:
    found = {}
    for pair in os.environ.get(variable, default).split(","):
        name, _, environment = (part.strip() for part in pair.partition("="))
        if name and environment:
            found[name] = environment
        elif pair.strip():  # ignoring it would leave a name unchecked
            raise MlflowException(
                f"tally: {variable} must have the form {what}=ENVIRONMENT,... but has {pair!r}"
            )
    return found


def segment(name: str, again: int = 1) -> str:
    """Convert a name to one that the ledger accepts, adding a hash if it has to be changed."""
    tail = f"-{again}" if again > 1 else ""
    if not re.fullmatch(r"[a-z0-9._-]{1,60}", name) or name in (".", ".."):
        readable = re.sub(r"[^a-z0-9._-]+", "-", name.lower())[:48]
        name = f"{readable}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"
    return name + tail


def model_segment(name: str, again: int = 1) -> str:
    """Convert a model's name like `segment()`, but so that no command takes it for an option."""
    converted = segment(name, again)
    return f"x{converted}" if converted.startswith("-") else converted
