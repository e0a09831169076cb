"""Reads what the ledger has recorded about the subjects of a plan."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .._mlflow.events import root_of
from .._search import Type, every

if TYPE_CHECKING:
    from .._ledger import Ledger


@dataclass
class Base:
    root: str
    name: str = ""  # at its source
    revision: str = ""


@dataclass
class Model:
    """A model. It has no owner if it does not exist."""

    owner: str = ""
    risk_tier: str = ""
    roots: dict[str, str] = field(default_factory=dict)  # of its versions, by subject


class Known:
    """A cache of unverified responses. They decide only what need not be recorded."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        self._models: dict[str, Model] = {}
        events = [event for _, event in every(ledger, "base", Type.ANY)]
        self.retracted_bases = {
            event["subject"]
            for event in events
            if event.get("correction_recorded", {}).get("retracts")
        }
        self.bases = {
            event["subject"]: Base(root_of(event), base.get("name", ""), base.get("revision", ""))
            for event in events
            if (base := event.get("base_model_registered")) is not None
            and event["subject"] not in self.retracted_bases
        }
        subjects = (event["subject"] for _, event in every(ledger, "environment", Type.ANY))
        self.environments = {subject.split("/")[1] for subject in subjects}

    def model(self, name: str) -> Model:
        if name not in self._models:
            model = Model()
            kinds = Type.MODEL_CREATED, Type.MODEL_UPDATED, Type.VERSION_REGISTERED
            for _, event in every(self._ledger, f"model/{name}", *kinds):
                about = event.get("model_created") or event.get("model_updated")
                if about and event["subject"] == f"model/{name}":
                    tier = about.get("risk_tier", "").removeprefix("RISK_TIER_").lower()
                    model.owner = about.get("owner", model.owner).removeprefix("principal/")
                    model.risk_tier = tier or model.risk_tier
                elif "version_registered" in event:
                    model.roots[event["subject"]] = root_of(event)
            self._models[name] = model
        return self._models[name]

    def root(self, subject: str) -> str:
        """Return the manifest root of a version or a base, or "" if it is not registered."""
        if subject.startswith("base/"):
            return self.bases[subject].root if subject in self.bases else ""
        return self.model(subject.split("/")[1]).roots.get(subject, "")
