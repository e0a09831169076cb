"""Reads what the ledger has recorded about the subjects of a plan."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .._calls import waits
from .._mlflow.events import root_of
from .._pages import Pages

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
        self.bases = {
            event["subject"]: Base(root_of(event), base.get("name", ""), base.get("revision", ""))
            for event in self._events("base")
            if (base := event.get("base_model_registered")) is not None
        }
        subjects = (event["subject"] for event in self._events("environment"))
        self.environments = {subject.split("/")[1] for subject in subjects}

    @waits
    def _events(self, subject: str) -> list[dict[str, Any]]:
        pages, found = Pages(self._ledger, 0, subject, wait=False, fresh=True), []
        while (page := pages.read()) is not None:
            found += [record["event"] for record in page if "event" in record]
        allowed = (one for one in found if one["decision"]["verdict"] == "VERDICT_ALLOW")
        return [one["event"] for one in allowed if "event" in one]

    def model(self, name: str) -> Model:
        if name not in self._models:
            model = Model()
            for event in self._events(f"model/{name}"):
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
