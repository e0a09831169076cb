"""What the store knows about a version beside the proof cache, for use in an outage.

Without an answer, it could neither compare the files nor repeat a refusal of its own.
"""

from __future__ import annotations

from typing import Any

from sqlalchemy import select
from sqlalchemy.dialects import postgresql, sqlite

from .tables import VERDICTS


class Memory:
    """The rows of VERDICTS, which all workers share. Thread-safe."""

    def __init__(self, sessions: Any, database: str) -> None:
        self._sessions = sessions
        self._dialect = sqlite if database.startswith("sqlite") else postgresql

    def recall(self, version: str, environment: str) -> tuple[str, str]:
        """Return the registered root and the last refusal. Either may be ""."""
        row = VERDICTS.c.version == version, VERDICTS.c.environment == environment
        with self._sessions() as session:
            found = session.execute(select(VERDICTS.c.root, VERDICTS.c.refusal).where(*row)).first()
        return (found.root, found.refusal) if found else ("", "")

    def keep(self, version: str, environment: str, root: str, refusal: str) -> None:
        if self.recall(version, environment) == (root, refusal):
            return
        key = {"version": version, "environment": environment}
        values = {"root": root, "refusal": refusal}
        row = self._dialect.insert(VERDICTS).values(**key, **values)
        with self._sessions(read_only=False) as session:
            session.execute(row.on_conflict_do_update(index_elements=list(key), set_=values))
