"""The sample data: invented support tickets, each of which puts one topic into one sentence."""

import csv
import random
from pathlib import Path

Ticket = tuple[str, str]  # the text, and the team that should get it

# The base model learns the general topics. The customers of a bank and of a shop also have topics of their own.
TOPICS = {
    "general": {
        "accounts": ["password", "login", "profile", "user name"],
        "billing": ["invoice", "payment", "refund", "bill"],
        "delivery": ["parcel", "shipment", "courier", "tracking number"],
        "repairs": ["broken device", "cracked screen", "faulty cable", "dead battery"],
    },
    "bank": {
        "accounts": ["pin", "passcode", "identity check", "signature"],
        "billing": ["overdraft", "interest", "mortgage", "annual fee"],
        "delivery": ["new card", "cheque book", "letter", "cash order"],
        "repairs": ["terminal", "card reader", "chip", "cash machine"],
    },
    "shop": {
        "accounts": ["wish list", "membership", "newsletter", "address book"],
        "billing": ["voucher", "discount", "gift card", "receipt"],
        "delivery": ["order", "pickup", "locker", "pallet"],
        "repairs": ["kettle", "toaster", "zip", "washing machine"],
    },
}
SENTENCES = [
    "I have a question about my {}",
    "Please help me with the {}",
    "Something is wrong with my {}",
    "Who can I ask about the {}",
    "I wrote last week about my {}",
    "Is there any news on the {}",
    "The {} is still a problem",
    "Could you look at my {} today",
    "Nobody has called back about the {}",
    "My {} needs your attention",
]


def write(folder: Path) -> None:
    """Write NAME-train.csv and NAME-test.csv for each set of topics. No test sentence is in any training file."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, own in TOPICS.items():
        topics = sorted({(topic, team) for team in own for topic in own[team] + TOPICS["general"][team]})
        for part, sentences in ("train", SENTENCES[:6]), ("test", SENTENCES[6:]):
            tickets = [(sentence.format(topic), team) for sentence in sentences for topic, team in topics]
            random.Random(0).shuffle(tickets)
            with (folder / f"{name}-{part}.csv").open("w", newline="") as file:
                csv.writer(file, lineterminator="\n").writerows(tickets)


def read(path: Path) -> list[Ticket]:
    with path.open(newline="") as file:
        return [(text, team) for text, team in csv.reader(file)]
