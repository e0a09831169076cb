#!/usr/bin/env python3
"""Tests the explorer itself: it finds the known faults of older levels, and notices a search that proves nothing."""

import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXPLORER = pathlib.Path(os.environ.get("TALLY_BIN_DIR", ROOT / "build/release/bin")).resolve() / "explorer"
VIOLATION, TROUBLE = 1, 2


def explore(*arguments: str, status: int = 0) -> str:
    done = subprocess.run([EXPLORER, *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{arguments} gave {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


class FaultsOfLevel5(unittest.TestCase):
    def rediscover(self, scenario: str, *actions: str) -> None:
        """The search is not told the actions. It must print a command that replays them."""
        report = explore(*scenario.split(), "--level=5", f"--depth={len(actions)}", "--keep-going", status=VIOLATION)
        commands = [line for line in report.splitlines() if line.endswith(f"--replay='{'; '.join(actions)}'")]
        self.assertEqual(len(commands), 1, report)
        replay = shlex.split(commands[0].removeprefix(str(EXPLORER)))
        self.assertIn("VIOLATION of guarantee 4", explore(*replay, status=VIOLATION))
        for level in (6, 7):
            explore(*replay, f"--level={level}")

    def test_the_compromise_of_a_successor_overwrites_an_earlier_one(self) -> None:
        self.rediscover(
            "--search=keys --policy=strict --start=approved",
            "vic rotate",
            "adam+bea compromise vic old-key",
            "adam+bea compromise vic",
        )

    def test_a_vote_does_not_depend_on_the_role_that_only_the_promotion_requires(self) -> None:
        self.rediscover(
            "--search=grants --policy=open",
            "adam+cal grant nat approver",
            "nat vote scorer/1",
            "dev promote scorer/1",
            "adam+bea compromise cal",
        )

    def test_an_honest_renewal_hides_a_compromised_grant(self) -> None:
        self.rediscover(
            "--search=grants --policy=open",
            "adam+cal grant nat approver",
            "nat vote scorer/1",
            "adam+bea grant nat approver 5d",
            "adam+bea compromise cal",
            "dev promote scorer/1",
        )

    def test_an_override_does_not_depend_on_the_role_that_may_revoke(self) -> None:
        self.rediscover(
            "--search=overrides --policy=open --start=quarantined",
            "adam+cal grant nat reviewer",
            "ria+nat override scorer/1 quarantine",
            "adam+bea compromise cal",
        )


class FaultsOfLevel6(unittest.TestCase):
    def replay(self, scenario: str, *actions: str) -> None:
        arguments = [*scenario.split(), "--replay=" + "; ".join(actions)]
        explore(*arguments, "--level=6", status=VIOLATION)
        explore(*arguments, "--level=7")

    def test_an_approval_does_not_depend_on_a_grant_that_follows_its_pass(self) -> None:
        self.replay(
            "--search=evaluators",
            "nat pass scorer/1",
            "adam+cal grant nat evaluator",
            "dev promote scorer/1",
            "adam+bea compromise cal",
        )


class FaultsOfLevel7(unittest.TestCase):
    def rediscover(self, search: str, *actions: str) -> None:
        """The search is not told the actions. Level 8 must deny the last one as late."""
        scope = [f"--search={search}", f"--depth={len(actions)}", "--keep-going", "--guarantee=7"]
        report = explore(*scope, "--level=7", status=VIOLATION)
        replay = f"--replay={'; '.join(actions)}"
        self.assertIn(replay.replace("=", "='") + "'", report)
        self.assertIn("drafted after it", explore(scope[0], replay, "--level=7", status=VIOLATION))
        self.assertIn("denied by rule 166", explore(scope[0], replay, "--level=8"))

    def test_a_late_pass_clears_a_failure(self) -> None:
        self.rediscover("late-results", "eva fail scorer/1", "eva pass scorer/1 delayed-1")

    def test_a_late_pass_replaces_a_retracted_one(self) -> None:
        self.rediscover("late-results", "eva retract scorer/1 pass", "eva pass scorer/1 delayed-1")

    def test_a_late_grant_restores_a_revoked_role(self) -> None:
        self.rediscover("late-roles", "adam revoke-role val approver", "adam grant val approver delayed-1")

    def test_a_late_promotion_follows_the_withdrawal_of_a_copy(self) -> None:
        actions = "val withdraw-approval scorer/again; dev promote-without-request scorer/third delayed-1"
        arguments = ["--search=late-approvals", "--policy=lax", "--start=repeated", f"--replay={actions}"]
        explore(*arguments, "--level=7", status=VIOLATION)
        self.assertIn("denied by rule 166", explore(*arguments, "--level=8"))

    def test_a_failure_and_its_repeated_pass_may_wait_together(self) -> None:
        report = explore("--search=late-results", "--replay=eva fail scorer/1 delayed-1; eva pass scorer/1 delayed-2")
        self.assertRegex(report, r"delayed-2\n +check scorer/1: yes")

    def test_a_delayed_event_knows_nothing_of_the_steps_that_overtake_it(self) -> None:
        actions = "--replay=ria quarantine scorer/1; ria+rob release scorer/1 delayed-1"
        self.assertIn("needs an earlier step", explore("--search=late-results", actions, status=TROUBLE))
        actions = "--replay=adam+bea publish open; adam+bea publish lax delayed-1"
        self.assertIn("denied by rule", explore("--search=late-roles", actions))


class FaultsOfLevel8(unittest.TestCase):
    def rediscover(self, scenario: str, violation: str, *actions: str) -> str:
        """The search is not told the actions. Return their replay at level 9, which must have no violation."""
        report = explore(*scenario.split(), "--level=8", f"--depth={len(actions)}", "--keep-going", status=VIOLATION)
        replay = f"--replay={'; '.join(actions)}"
        self.assertIn(replay.replace("=", "='") + "'", report)
        self.assertIn(violation, explore(*scenario.split(), replay, "--level=8", status=VIOLATION))
        return explore(*scenario.split(), replay, "--level=9")

    def rediscover_denial(self, scenario: str, *actions: str) -> None:
        self.assertNotIn("denied", self.rediscover(scenario, "a permitted stop is denied", *actions))

    def test_a_further_quarantine_is_denied(self) -> None:
        self.rediscover_denial("--search=further-stops", "ria quarantine scorer/1 licence", "rob quarantine scorer/1")

    def test_a_further_revocation_is_denied(self) -> None:
        self.rediscover_denial("--search=further-stops", "ria+rob revoke ranker/1", "ria+rob revoke ranker/1")

    def test_a_further_suspension_is_denied(self) -> None:
        self.rediscover_denial("--search=late-suspensions", "adam suspend val", "bea suspend val")

    def test_an_overtaken_removal_is_denied(self) -> None:
        for change, removal in (
            ("dev set-alias scorer/1 staging", "dev remove-alias scorer/1"),
            ("dev deploy scorer/2 endpoint/a", "dan end-deployment scorer/1 endpoint/a"),
            ("dev deploy scorer/2 endpoint/a", "dan roll-back scorer/1 to scorer/2 endpoint/a"),
        ):
            self.rediscover_denial("--search=late-removals --guarantee=5", change, f"{removal} delayed-1")

    def test_a_version_keeps_its_yes_after_a_rollback_for_safety(self) -> None:
        scenario, violation = "--search=rollbacks --start=serving", "a rollback stops the version"
        report = self.rediscover(scenario, violation, "dev roll-back scorer/1 to scorer/2 endpoint/a")
        self.assertIn("check scorer/1 endpoint/b: no (rolled_back)", report)
        report = self.rediscover(scenario, violation, "dan roll-back scorer/1 to ranker/1 endpoint/a")
        self.assertEqual(re.findall(r"check (.*): no", report), ["scorer/1 endpoint/a"])


class Reports(unittest.TestCase):
    def search(self, start: str, actions: str, *arguments: str, status: int = 0) -> str:
        """Add a search of depth 3 to the world, and run it."""
        row = f"name: added, depth: 3, policies: [strict], starts: [{start}], questions: [scorer/1]"
        text = (ROOT / "tests/explorer/world.yaml").read_text()
        with tempfile.TemporaryDirectory() as folder:
            world = pathlib.Path(folder, "world.yaml")
            world.write_text(f"{text}  - {{{row}, actions: [{actions}]}}\n")
            return explore(f"--world={world}", "--search=added", *arguments, status=status)

    def test_every_history_is_counted_once(self) -> None:
        # Two actions give 15 sequences. The last result is a failure in 7 of them.
        for arguments in ((), ("--minutes=10", "--depth=3", "--jobs=2")):
            report = self.search("approved", "eva pass scorer/1, eva fail scorer/1", "--sample=1", *arguments)
            self.assertRegex(report, r"total +1 +3 +15 +0 +53.3 % +15\n")

    def test_an_action_that_is_never_allowed_fails_the_search(self) -> None:
        report = self.search("approved", "eva pass scorer/1, nat quarantine scorer/1", status=TROUBLE)
        self.assertIn("'nat quarantine scorer/1' was never allowed", report)

    def test_a_search_without_a_yes_fails(self) -> None:
        self.assertIn("never got a yes", self.search("requested", "eva pass scorer/1", status=TROUBLE))

    def test_a_misspelt_action_is_named(self) -> None:
        self.assertIn("unknown word 'scorer/9'", self.search("approved", "eva pass scorer/9", status=TROUBLE))


if __name__ == "__main__":
    unittest.main()
