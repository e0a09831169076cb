"""The state of the ledger and its members, as `Ledger.status()` returns it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ._calls import text
from ._receipt import moment

if TYPE_CHECKING:
    from datetime import datetime


@dataclass(frozen=True)
class Member:
    """A node of the cluster.

    Attributes:
        name: The member's name.
        site: The member's site.
        reachable: The responding node has recently received a message from the member.
        voter: True for a voter, False for a learner.
    """

    name: str
    site: str
    reachable: bool
    voter: bool


@dataclass(frozen=True)
class Status:
    """The state of the ledger, as one node reports it. The response is unverified.

    Attributes:
        name: The name of the ledger.
        records: The number of records that the node has applied.
        published: The number of records that the newest checkpoint covers.
        time: The time of the last record.
        leader: The name of the leader, or "" if it is unknown.
        members: The nodes of the cluster.
        policy_version: The version of the policy in force, or 0 if there is none.
        trouble: Why the node cannot lead or acknowledge writes, or "" if it can.
    """

    name: str
    records: int
    published: int
    time: datetime
    leader: str
    members: tuple[Member, ...]
    policy_version: int
    trouble: str


def status_of(result: Any) -> Status:
    members = [result.members[i] for i in range(result.members_count)]
    return Status(
        name=text(result.ledger),
        records=result.records,
        published=result.published,
        time=moment(result.time_ms),
        leader="".join(text(one.name) for one in members if one.id == result.leader_id),
        members=tuple(
            Member(text(one.name), text(one.site), one.reachable, one.voter) for one in members
        ),
        policy_version=result.policy_version,
        trouble=text(result.trouble),
    )
