"""Reads what the ledger has recorded about the subjects of a plan."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .._calls import text
from .._folder import Files
from .._mlflow.events import base_of, root_of
from .._present import Question
from .._search import Type, every, retractions
from .._tally import ffi, lib

if TYPE_CHECKING:
    from .._ledger import Ledger


@dataclass
class Base:
    root: str
    name: str = ""  # at its source
    revision: str = ""
    licence: str = ""


@dataclass
class Model:
    """A model. It has no owner if it does not exist."""

    owner: str = ""
    risk_tier: str = ""
    roots: dict[str, str] = field(default_factory=dict)  # of its versions, by subject
    bases: dict[str, str] = field(default_factory=dict)  # likewise
    retracted: dict[str, int] = field(default_factory=dict)  # these have no root or base here


class Known:
    """A cache of unverified responses. They decide only what need not be recorded."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        self._models: dict[str, Model] = {}
        self._approvals: dict[str, dict[str, set[str]]] = {}
        self.retracted_bases = retractions(ledger, "base")
        self.bases: dict[str, Base] = {}
        for _, event in every(ledger, "base", Type.ANY):
            subject, correction = event["subject"], event.get("correction_recorded", {})
            if subject in self.retracted_bases:
                continue
            if (base := event.get("base_model_registered")) is not None:
                facts = (base.get(key, "") for key in ("name", "revision", "licence"))
                self.bases[subject] = Base(root_of(event), *facts)
            elif correction.get("licence") and subject in self.bases:
                self.bases[subject].licence = correction["licence"]
        subjects = (event["subject"] for _, event in every(ledger, "environment", Type.ANY))
        self.environments = {subject.split("/")[1] for subject in subjects}

    def model(self, name: str) -> Model:
        if name not in self._models:
            model = Model(retracted=retractions(self._ledger, f"model/{name}"))
            kinds = Type.MODEL_CREATED, Type.MODEL_UPDATED, Type.VERSION_REGISTERED
            for _, event in every(self._ledger, f"model/{name}", *kinds):
                about = event.get("model_created") or event.get("model_updated")
                if about and event["subject"] == f"model/{name}":
                    tier = about.get("risk_tier", "").removeprefix("RISK_TIER_").lower()
                    model.owner = about.get("owner", model.owner).removeprefix("principal/")
                    model.risk_tier = tier or model.risk_tier
                elif "version_registered" in event and event["subject"] not in model.retracted:
                    model.roots[event["subject"]] = root_of(event)
                    model.bases[event["subject"]] = base_of(event)
            self._models[name] = model
        return self._models[name]

    def root(self, subject: str) -> str:
        """Return the manifest root of a version or a base, or "" if it is absent or retracted."""
        if subject.startswith("base/"):
            return self.bases[subject].root if subject in self.bases else ""
        return self.model(subject.split("/")[1]).roots.get(subject, "")

    def retraction(self, subject: str) -> int:
        """Return the index of the record that retracted a version or a base, or 0."""
        if subject.startswith("model/"):
            return self.model(subject.split("/")[1]).retracted.get(subject, 0)
        return self.retracted_bases.get(subject, 0)

    def version_with(self, root: str) -> str:
        """Return a version that has this manifest root, or "". A check needs an environment."""
        if not self.environments or not re.fullmatch("[0-9a-f]{64}", root):
            return ""
        question = Question(strict=False, environment=min(self.environments)).about(Files(root))
        query = ffi.addressof(question.struct, "check")
        return self._ledger._ask(lambda result: text(result.version), lib.tally_client_check, query)

    def approvals(self, model: str) -> dict[str, set[str]]:
        """Return the environments in which each version of an existing model may run."""
        if model not in self._approvals:
            self._approvals[model] = {
                one["version"]: {name for name, at in one["environments"].items() if at["may_run"]}
                for one in self._ledger.versions(model)
            }
        return self._approvals[model]
