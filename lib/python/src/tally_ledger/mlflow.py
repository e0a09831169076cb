"""An MLflow model registry store that records versions and aliases in a ledger.

Select it with a registry URI that starts with `tally+sqlite` or `tally+postgresql`. It extends
MLflow's SQL store, submits each change to the ledger first, and asks the ledger whenever it
resolves or lists an alias, a stage or the latest version.

MLflow assigns version numbers, so a new version is first created with the status
PENDING_REGISTRATION, and MLflow's clients wait until it is READY. Aliases and deletions take effect
only after the ledger has allowed them. TALLY_ENFORCEMENT and TALLY_CACHE apply only to resolutions.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any

from mlflow.entities.model_registry import ModelVersionTag
from mlflow.entities.model_registry.model_version_stages import ALL_STAGES, get_canonical_stage
from mlflow.exceptions import MlflowException
from mlflow.store.model_registry.dbmodels.models import SqlModelVersion
from sqlalchemy import update

from ._calls import background
from ._mlflow.events import named_base
from ._mlflow.gate import PROMPT_SOURCES, BannedError, Refused, Unavailable
from ._mlflow.names import environments, segment, stages
from ._mlflow.outbox import Outbox, is_recorded, log
from ._mlflow.recorded_tags import demand_authors, demand_base, demand_tier
from ._mlflow.refresher import Refresher
from ._mlflow.resolver import Resolver
from ._mlflow.tables import CHANGES, MODELS
from ._mlflow.tags import AUTHORS_TAG, BASE_TAG, ERROR_TAG, RECORD_TAG, TIER_TAG
from ._serving import cache_settings
from .errors import TallyError

if TYPE_CHECKING:
    from sqlalchemy.orm import Session

    from ._ledger import Ledger

__all__ = ["CHANGES", "MODELS", "Refused", "Store", "environments", "segment"]

TIMEOUT_S = 10  # of one call to the ledger
PATIENCE_S = 20  # how long a request waits for a version to be hashed and recorded
OWN_TAGS = (RECORD_TAG, ERROR_TAG)
USER_TAGS = (AUTHORS_TAG, BASE_TAG, TIER_TAG)


class Store(Outbox):
    """MLflow's SQL store, in which the ledger decides about versions, aliases and stages.

    MLflow creates the store from the registry URI. The environment variables TALLY_KEY,
    TALLY_CLUSTER and TALLY_TRUST must be set.
    """

    def __init__(self, store_uri: str) -> None:
        super().__init__(store_uri)
        self._resolver = Resolver(self._files, self._memory)
        self._create_tables()
        threading.Thread(target=self._finish_all, name="tally-mlflow", daemon=True).start()
        cache, max_age_s = cache_settings()
        self._refresher = Refresher(self, cache, max_age_s) if cache and max_age_s else None
        self._keep_cache_current()

    def _keep_cache_current(self) -> None:
        """A fork leaves the thread behind, so each resolution calls this again."""
        if self._refresher is not None:
            self._refresher.start()

    def _timeout_s(self) -> float:
        return TIMEOUT_S

    # ---- changes ----

    def create_model_version(
        self, name: str, source: str, run_id: Any = None, tags: Any = None, *more: Any, **named: Any
    ) -> Any:
        if source in PROMPT_SOURCES and self._is_prompt(name):
            return super().create_model_version(name, source, run_id, tags, *more, **named)
        if source in PROMPT_SOURCES:
            raise MlflowException.invalid_parameter_value(
                f"tally: cannot add a prompt to {name}, which is a model; choose another name"
            )
        self._refuse_copy(source)
        given = self._inherited(source) | {tag.key: tag.value for tag in tags or ()}
        tags = [ModelVersionTag(*tag) for tag in given.items() if tag[0] not in OWN_TAGS]
        with self._together(last=lambda session: self._begin(session, name, caller())):
            created = super().create_model_version(name, source, run_id, tags, *more, **named)
        self._register(name, int(created.version))
        return self.get_model_version(name, created.version)

    def copy_model_version(self, src_mv: Any, dst_name: str) -> Any:
        self._refuse_copy(f"models:/{src_mv.name}/{src_mv.version}")  # before a model is created
        return super().copy_model_version(src_mv, dst_name)

    def set_model_version_tag(self, name: str, version: Any, tag: Any) -> None:
        """Set a tag. `tally.base` and `tally.authors` also register an unrecorded version."""
        self._guard_tag(name, version, tag.key, tag.value)
        super().set_model_version_tag(name, version, tag)
        registers = tag.key in (BASE_TAG, AUTHORS_TAG)
        if registers and self._version(name, version).source not in PROMPT_SOURCES:
            self._begin_again(name, int(version), caller())
            self._register(name, int(version))

    def delete_model_version_tag(self, name: str, version: Any, key: str) -> None:
        self._guard_tag(name, version, key, None)
        super().delete_model_version_tag(name, version, key)

    def set_registered_model_tag(self, name: str, tag: Any) -> None:
        self._guard_tag(name, None, tag.key, tag.value)
        super().set_registered_model_tag(name, tag)

    def delete_registered_model_tag(self, name: str, key: str) -> None:
        self._guard_tag(name, None, key, None)
        super().delete_registered_model_tag(name, key)

    def set_registered_model_alias(self, name: str, alias: str, version: Any) -> None:
        if self._version(name, version).source in PROMPT_SOURCES and self._is_prompt(name):
            super().set_registered_model_alias(name, alias, version)
        else:
            self._change("alias set", name, caller(), alias=alias, version=version)

    def delete_registered_model_alias(self, name: str, alias: str) -> None:
        if self._is_prompt(name):
            super().delete_registered_model_alias(name, alias)
        elif alias in self._model(name).aliases:
            self._change("alias remove", name, caller(), alias=alias)

    def transition_model_version_stage(
        self, name: str, version: Any, stage: str, archive_existing_versions: bool
    ) -> Any:
        stage = get_canonical_stage(stage)
        if stage in ("Staging", "Production"):
            problem = self._problem(self._version(name, version), stages().get(stage), again=True)
            if problem:
                raise problem
        return self._shown(
            super().transition_model_version_stage(name, version, stage, archive_existing_versions)
        )

    def delete_model_version(self, name: str, version: Any) -> None:
        if self._is_prompt(name):
            super().delete_model_version(name, version)
            return
        for alias in self._version(name, version).aliases:
            self.delete_registered_model_alias(name, alias)
        self._cancel(name, int(version))
        self._change("retire", name, caller(), version=version)

    def delete_registered_model(self, name: str) -> None:
        if self._is_prompt(name):
            super().delete_registered_model(name)
            return
        for version in self._numbers(name):
            self.delete_model_version(name, version)
        self._change("model archive", name, caller())

    def rename_registered_model(self, name: str, new_name: str) -> Any:
        def rename(session: Session) -> None:
            for table in (MODELS, CHANGES):
                session.execute(update(table).where(table.c.name == name).values(name=new_name))

        with self._together(last=rename):
            model = super().rename_registered_model(name, new_name)
        return self._shown_model(model)

    def _is_prompt(self, name: str) -> bool:
        """Anyone can set or delete the tag of a prompt, so the tag alone proves nothing."""
        has_files = SqlModelVersion.source.not_in(PROMPT_SOURCES)
        tagged = self._model(name)._is_prompt()
        return bool(tagged and not self._subject(name) and not self._numbers(name, has_files))

    def _guard_tag(self, name: str, version: Any, key: str, value: str | None) -> None:
        """Keep a model's or a version's tags from contradicting the ledger. None deletes a tag."""
        if version is not None:
            _refuse_own_tag(key)
        if key not in USER_TAGS or not (model := self._subject(name)):
            return
        owner = self._model(name) if version is None else self._version(name, version)
        if owner.tags.get(key) == value:
            return
        try:
            with self._ledger(None) as ledger:
                if key == TIER_TAG:
                    if version is None or is_recorded(owner):
                        demand_tier(ledger, model, value)
                elif version is None:
                    if key == BASE_TAG:
                        self._keep_bases(ledger, name, model)
                elif is_recorded(owner):
                    demand = demand_base if key == BASE_TAG else demand_authors
                    demand(ledger, model, version, value)
                elif any(change.event for change in self._registrations(name, int(version))):
                    raise Unavailable(f"cannot change the tag {key} during the registration")
        except TallyError as error:
            if error.retry:
                raise Unavailable(f"cannot ask the ledger about the tag {key}: {error}") from error
            raise MlflowException.invalid_parameter_value(f"tally: {error}") from error

    def _keep_bases(self, ledger: Ledger, name: str, model: str) -> None:
        """Tag the recorded versions that would otherwise inherit a model's new base."""
        for number in self._numbers(name):
            version = self._existing(name, number)
            inherits = version and is_recorded(version) and BASE_TAG not in version.tags
            if inherits and (base := named_base(ledger, model, number, {})):
                super().set_model_version_tag(name, number, ModelVersionTag(BASE_TAG, base))

    def _refuse_copy(self, source: str) -> None:
        try:
            self._refuse_banned_original(source)
        except TallyError as error:
            if not error.retry:  # otherwise the copy stays pending, and its registration asks again
                raise Refused(error) from error

    def _inherited(self, source: str) -> dict[str, str]:
        """Return the tags that a copy needs from its original, which may be the model's tags."""
        original = self._original(source)
        tags = self._model(original.name).tags | original.tags if original else {}
        return {key: tags[key] for key in USER_TAGS if key in tags}

    def _register(self, name: str, version: int) -> None:
        """Register a version, waiting up to PATIENCE_S. Its status then shows the outcome."""
        try:
            for change in self._registrations(name, version):
                background(self._finish, change).result(PATIENCE_S)
        except Exception as problem:  # it is tried again, unless it was refused
            log.warning(
                "%s/%s is not registered yet: %s",
                name,
                version,
                str(problem) or "the registration is still in progress",
            )

    # ---- resolution ----

    def get_model_version_by_alias(self, name: str, alias: str) -> Any:
        if alias.lower() == "latest":
            latest, problem = self._latest(name, ALL_STAGES, environments().get("latest"))
            if latest:
                return max(latest, key=lambda version: int(version.version))
            if problem:
                raise problem
        version = super().get_model_version_by_alias(name, alias)
        problem = self._problem(version, environments().get(alias))
        if problem:
            raise problem
        return self._shown(version, allowed=alias)

    def get_latest_versions(self, name: str, stages: Any = None) -> list[Any]:
        wanted = [get_canonical_stage(stage) for stage in stages or ALL_STAGES]
        latest, problem = self._latest(
            name, wanted, None if stages else environments().get("latest")
        )
        if problem and not latest and (stages or _is_ban(problem)):
            raise problem
        return latest

    def _problem(
        self, version: Any, environment: str | None, *, again: bool = False
    ) -> Refused | Unavailable | None:
        """Return the reason why a name of the environment, if any, may not point to the version.

        `again` is for a change, which no enforcement mode relaxes.
        """
        self._keep_cache_current()
        try:
            if again:
                self._demand(version, environment, again=True)
            else:
                uri = self.get_model_version_download_uri(version.name, version.version)
                self._resolver.resolve(version, self._subject(version.name), uri, environment)
        except TallyError as error:
            if not error.retry:
                return Refused(error)
            title = f"version {version.version} of {version.name}"
            return Unavailable(f"cannot ask the ledger about {title}: {error}")
        except MlflowException as error:
            if error.error_code != "RESOURCE_DOES_NOT_EXIST":
                raise
            return Refused(error)  # the version has just been deleted
        return None

    def _existing(self, name: str, number: int) -> Any:
        """Return a version, or None if it has been deleted since it was listed."""
        try:
            return self._version(name, number)
        except MlflowException as error:
            if error.error_code != "RESOURCE_DOES_NOT_EXIST":
                raise
            return None

    def _latest(
        self, name: str, wanted: list[str], environment: str | None
    ) -> tuple[list[Any], Refused | None]:
        """Return the newest version that may resolve in each stage, and the main refusal."""
        self._model(name)  # it must exist
        found, first = [], None
        for stage in wanted:
            # A version that is refused in its stage is shown without one.
            stored = [stage, *stages()] if stage == "None" else [stage]
            for number in reversed(self._numbers(name, SqlModelVersion.current_stage.in_(stored))):
                if not (version := self._existing(name, number)):
                    continue
                problem = self._problem(version, stages().get(stage) or environment)
                if not problem and environment and stage in stages():
                    problem = self._problem(version, environment)
                if isinstance(problem, Unavailable):  # an older version would be a wrong answer
                    raise problem
                if not first or (_is_ban(problem) and not _is_ban(first)):
                    first = problem
                if not problem and self._shown(version).current_stage == stage:
                    found.append(version)
                    break
        return found, first

    # ---- results that list aliases and stages ----

    def get_model_version(self, name: str, version: Any) -> Any:
        return self._shown(super().get_model_version(name, version))

    def update_model_version(self, *args: Any, **kwargs: Any) -> Any:
        return self._shown(super().update_model_version(*args, **kwargs))

    def search_model_versions(self, *args: Any, **kwargs: Any) -> Any:
        page = super().search_model_versions(*args, **kwargs)
        page[:] = map(self._shown, page)
        return page

    def get_registered_model(self, name: str) -> Any:
        return self._shown_model(super().get_registered_model(name))

    def update_registered_model(self, *args: Any, **kwargs: Any) -> Any:
        return self._shown_model(super().update_registered_model(*args, **kwargs))

    def search_registered_models(self, *args: Any, **kwargs: Any) -> Any:
        page = super().search_registered_models(*args, **kwargs)
        page[:] = map(self._shown_model, page)
        return page

    def _shown(self, version: Any, allowed: str | None = None) -> Any:
        """Remove the aliases and the stage that would not resolve from a result."""
        version.aliases = [
            alias
            for alias in version.aliases
            if alias == allowed or not self._problem(version, environments().get(alias))
        ]
        stage = version.current_stage
        if stage in ("Staging", "Production") and self._problem(version, stages().get(stage)):
            version.current_stage = "None"
        return version

    def _shown_model(self, model: Any) -> Any:
        for alias, number in list(model.aliases.items()):
            version = self._existing(model.name, number)
            if not version or self._problem(version, environments().get(alias)):
                del model.aliases[alias]
        latest = environments().get("latest")
        if any(
            self._problem(version, environment)
            for version in model.latest_versions
            for environment in {stages().get(version.current_stage) or latest, latest}
        ):
            try:
                model.latest_versions = self._latest(model.name, ALL_STAGES, latest)[0]
            except Unavailable:  # MLflow also reads a model to authorise unrelated requests
                model.latest_versions = []
        return model


def _is_ban(problem: Refused | None) -> bool:
    return problem is not None and isinstance(problem.why, BannedError)


def _refuse_own_tag(key: str) -> None:
    if key in OWN_TAGS:
        raise MlflowException.invalid_parameter_value(
            f"tally: cannot change the tag {key}, which only the registry store writes"
        )


def caller() -> str | None:
    """The user whom MLflow's server has authenticated."""
    try:
        from flask import g, has_app_context
    except ImportError:  # a program without a server
        return None
    return getattr(g, "mlflow_authenticated_user", None) if has_app_context() else None
