"""The demo's history. Everything in it is sample data, and every record has the time at which the demo was started.

credit-scorer/1       was replaced by version 2
credit-scorer/2       is live
credit-scorer/3       was rolled back after a discrimination incident, and is still approved
credit-scorer/4       was rejected
credit-scorer/5       is in staging, and lacks only the vote of risk-officer for production
fraud-detector/1      is live, with an approval that expires in 10 days and a drift breach
fraud-detector/2      waits for a vote, but misses a threshold
support-assistant/1   was replaced by version 2
support-assistant/2   is serving although it is in quarantine
complaint-router/1    is live, and must stop in 30 days because consent for its data was withdrawn
complaint-router/2    waits for one vote
dispute-assistant/1   is live
dispute-assistant/2   changes only its prompt and settings, passed its suite at the second attempt, and waits for a vote
reply-drafter/1       is hosted by a provider, and waits for a vote
"""

from .assistants import dispute_assistant, reply_drafter
from .ledger import Ledger
from .models import PRODUCTION, SAMPLE, Model, Version

PEOPLE = {  # the role and the display name of each principal
    "admin": ("admin", "Ledger administrator"),
    "second-admin": ("admin", "Deputy administrator"),
    "ml-engineer": ("author", "Machine learning engineer"),
    "validator": ("evaluator", "Independent validator"),
    "risk-officer": ("approver", "Model risk officer"),
    "compliance-officer": ("approver", "Compliance officer"),
    "release-manager": ("deployer", "Release manager"),
    "auditor": ("auditor", "Internal auditor"),
}
BASES = {
    "finance-lm-1b": ("Finance LM 1B", "apache-2.0"),
    "finance-lm-3b": ("Finance LM 3B", "apache-2.0"),
    "dialogue-lm-7b": ("Dialogue LM 7B", "mit"),
}
DATA_SETS = {
    "loans-2024": ("Loan applications 2024", "LicenseRef-internal"),
    "loans-2025": ("Loan applications 2025", "LicenseRef-internal"),
    "loans-holdout": ("Held-out loan applications", "LicenseRef-internal"),
    "postcode-income": ("Income by postcode", "cc-by-4.0"),
    "card-payments": ("Card payments", "cdla-permissive-2.0"),
    "help-articles": ("Help centre articles", "cc-by-4.0"),
    "support-chats": ("Support conversations", "LicenseRef-internal"),
    "complaints-2024": ("Customer complaints 2024", "LicenseRef-internal"),
    "complaints-2025": ("Customer complaints 2025", "LicenseRef-internal"),
}
CREDIT = Model(
    "credit-scorer",
    "Consumer credit scorer",
    "high",
    "loan-decisions",
    "Estimates the risk of default for consumer loans of up to EUR 50,000. A credit analyst reviews every rejection.",
    "The model is not validated for business loans or mortgages. It is less accurate for applicants with "
    "less than a year of credit history.",
)
FRAUD = Model(
    "fraud-detector",
    "Card fraud detector",
    "medium",
    "card-screening",
    "Flags card payments for a manual fraud review. It does not block a payment by itself.",
    "Patterns of fraud change quickly, so an approval lasts only 10 days.",
)
SUPPORT = Model(
    "support-assistant",
    "Customer support assistant",
    "medium",
    "support-chat",
    "Answers customers' questions about accounts and cards in the help chat.",
    "The assistant must not give financial advice or disclose data about other customers.",
)
ROUTER = Model(
    "complaint-router",
    "Complaint router",
    "low",
    "complaints-inbox",
    "Assigns each written complaint to the team that handles its topic.",
    "The model was trained on English text only.",
)
AGES = ("age=18-25", "age=26-40", "age=41-60", "age=over-60")


def foundations(ledger: Ledger) -> None:
    for person, (_, name) in PEOPLE.items():
        ledger.record("admin", "principal name", principal=person, name=name)
    for environment in ("staging", PRODUCTION):
        ledger.record("admin second-admin", "environment register", environment=environment, kind=environment)
    for kind, inputs in (("base", BASES), ("dataset", DATA_SETS)):
        for key, (name, licence) in inputs.items():
            folder = ledger.write(f"inputs/{key}/sample.txt", f"{name}. {SAMPLE}\n").parent
            ledger.record("ml-engineer", f"{kind} register", f"--{kind}={key}", folder, name=name, licence=licence)
    for model in (CREDIT, FRAUD, SUPPORT, ROUTER):
        model.create(ledger)


def validate(version: Version, auc: float, calibration: float, approved: list[float], refused: list[float]) -> None:
    """Record what the high tier requires. The lists have the rates of approval and of false rejection for AGES.

    All figures differ between versions, because the ledger warns of a report that two versions share.
    """
    version.evaluate(
        "quality",
        "sample-holdout",
        {"auc": auc, "calibration_error": calibration},
        result="passed",
        tested_on="loans-holdout",
    )
    version.evaluate(
        "fairness",
        "sample-by-age",
        {
            "approval_rate": dict(zip(AGES, approved, strict=True)),
            "false_rejection_rate": dict(zip(AGES, refused, strict=True)),
        },
        result="passed",
        tested_on="loans-holdout",
    )
    version.evaluate("safety", "sample-stress", {"stable_decisions": round(auc + 0.115, 3)}, result="passed")
    attacks = round((1 - auc) / 10, 4)
    version.evaluate("security", "sample-manipulation", {"attack_success_rate": attacks}, result="passed")
    version.assess(
        "The model affects access to credit, so it stays in the high tier. The main risk is unequal treatment "
        "of age groups. The fairness suite measures it, and an analyst reviews every rejection."
    )


def credit_scorer(ledger: Ledger) -> None:
    first = Version(ledger, CREDIT, 1, "finance-lm-1b", "loans-2024", "Replaces the manual scorecard.")
    validate(first, 0.823, 0.041, [0.57, 0.62, 0.64, 0.61], [0.094, 0.071, 0.066, 0.075])
    first.release(
        {
            "risk-officer": "More accurate than the scorecard in every age group.",
            "compliance-officer": "The notice to applicants has been updated.",
        }
    )

    live = Version(ledger, CREDIT, 2, "finance-lm-1b", "loans-2024", "Recalibrates the scores for small loans.")
    validate(live, 0.842, 0.034, [0.58, 0.63, 0.65, 0.62], [0.089, 0.066, 0.061, 0.07])
    live.release(
        {"risk-officer": "Calibration is better, and the gaps are unchanged.", "compliance-officer": "No objections."}
    )

    biased = Version(
        ledger, CREDIT, 3, "finance-lm-1b", "loans-2024,postcode-income", "Adds the average income by postcode."
    )
    validate(biased, 0.866, 0.031, [0.575, 0.64, 0.65, 0.63], [0.092, 0.06, 0.056, 0.064])
    biased.release(
        {
            "risk-officer": "All thresholds are met, but the gap for young applicants needs monitoring.",
            "compliance-officer": "The licence of the new data set permits this use.",
        }
    )
    report = ledger.write(
        "reports/incident-2.md",
        f"# Young applicants were rejected too often\n\n{SAMPLE}\n\n"
        "In production, version 3 approved 41% of the applicants under 26 and 64% of the others. "
        "Income by postcode acts as a proxy for age in university towns.\n",
    )
    ledger.record(
        "compliance-officer",
        "incident open",
        incident="age-discrimination",
        severity="serious",
        kind="discrimination",
        about=f"model/{CREDIT.id}/version/3",
        report=report,
        comment="Applicants under 26 are rejected far more often than others with the same income.",
    )
    ledger.record(
        "release-manager",
        "deploy rollback",
        endpoint=CREDIT.endpoint,
        cause="safety",
        comment="Back to version 2 because of the discrimination incident.",
    )
    ledger.record(
        "compliance-officer",
        "incident update",
        incident="age-discrimination",
        severity="serious",
        status="contained",
        comment="Version 2 is serving again. Analysts are reviewing the affected applications.",
    )

    rejected = Version(
        ledger,
        CREDIT,
        4,
        "finance-lm-1b",
        "loans-2025,postcode-income",
        "Gives young applicants more weight in training.",
    )
    validate(rejected, 0.861, 0.033, [0.58, 0.64, 0.655, 0.63], [0.09, 0.061, 0.057, 0.066])
    rejected.request()
    ledger.record(
        "risk-officer",
        "reject",
        version=rejected.id,
        cause="fairness",
        comment="This version still uses income by postcode, which caused the incident. "
        "Remove that data set, and test again.",
    )

    ledger.record(
        "ml-engineer",
        "change request",
        request="remove-postcode-data",
        model=CREDIT.id,
        kind="new-base",
        rationale=ledger.write(
            "reports/change.md",
            "Remove income by postcode, which is a proxy for age. "
            "Recover the lost accuracy with a larger base model and the applications of 2025.\n",
        ),
    )
    candidate = Version(
        ledger,
        CREDIT,
        5,
        "finance-lm-3b",
        "loans-2024,loans-2025",
        "Removes income by postcode, adds the applications of 2025 and moves to a larger base model.",
        alpha=16,
    )
    validate(candidate, 0.871, 0.026, [0.62, 0.64, 0.65, 0.63], [0.068, 0.059, 0.055, 0.061])
    candidate.stage()
    candidate.request(
        "Version 3 rejected too many young applicants, and version 4 kept the data that caused it. This version "
        "drops that data. It halves the gap between age groups, and is more accurate than the live version.",
        change="remove-postcode-data",
        expires="14d",
    )
    candidate.approve(
        "compliance-officer", "The postcode data is gone, and the licences of all inputs permit this use."
    )


def fraud_detector(ledger: Ledger) -> None:
    live = Version(ledger, FRAUD, 1, "finance-lm-1b", "card-payments", "Replaces the fixed screening rules.")
    live.evaluate("quality", "sample-fraud", {"recall": 0.931, "false_alarm_rate": 0.017}, result="passed")
    live.release({"risk-officer": "The review team can handle this rate of false alarms."})
    ledger.record(
        "release-manager",
        "monitor",
        "--from=-1d",
        endpoint=FRAUD.endpoint,
        kind="drift",
        report=ledger.write("reports/drift.csv", "metric,value\npsi,0.27\n"),
    )
    weaker = Version(
        ledger, FRAUD, 2, "finance-lm-3b", "card-payments", "Halves the false alarms with a larger base model."
    )
    weaker.evaluate("quality", "sample-fraud", {"recall": 0.908, "false_alarm_rate": 0.008}, result="passed")
    weaker.request()


def support_assistant(ledger: Ledger) -> None:
    for number, data, changes, resolved in (
        (1, "help-articles", "Answers questions from the help centre's articles.", 0.71),
        (2, "help-articles,support-chats", "Learns from past support conversations.", 0.83),
    ):
        version = Version(ledger, SUPPORT, number, "dialogue-lm-7b", data, changes)
        version.evaluate("quality", "sample-questions", {"resolved": resolved}, result="passed")
        version.release({"compliance-officer": "The sampled answers follow the guidelines."})
    ledger.record(
        "compliance-officer",
        "incident open",
        incident="chat-data-leak",
        severity="high",
        kind="privacy",
        about=f"model/{SUPPORT.id}/version/2",
        comment="The assistant quoted another customer's address.",
    )
    ledger.record(
        "compliance-officer",
        "quarantine",
        version=version.id,
        cause="privacy",
        incident="chat-data-leak",
        comment="Stop serving this version until the training conversations have been checked for personal data.",
    )


def complaint_router(ledger: Ledger) -> None:
    live = Version(ledger, ROUTER, 1, "dialogue-lm-7b", "complaints-2024", "Replaces the manual sorting of complaints.")
    live.evaluate("quality", "sample-topics", {"accuracy": 0.92}, result="passed")
    live.release({"risk-officer": "A wrong assignment only delays the answer."})
    ledger.record(
        "ml-engineer", "dataset withdraw", dataset="complaints-2024", scope="part", records_count="212", effective="-1m"
    )
    retrained = Version(
        ledger,
        ROUTER,
        2,
        "dialogue-lm-7b",
        "complaints-2025",
        "Retrains the model without the complaints for which consent was withdrawn.",
    )
    retrained.evaluate("quality", "sample-topics", {"accuracy": 0.93}, result="passed")
    retrained.stage()
    retrained.request()


def record_all(ledger: Ledger) -> None:
    parts = credit_scorer, fraud_detector, support_assistant, complaint_router, dispute_assistant, reply_drafter
    for part in (foundations, *parts):
        part(ledger)
    ledger.publish()
