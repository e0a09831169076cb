"""A linear classifier over hashed words, trained by stochastic gradient descent.

The scores of a text x are W x. A low-rank adapter (LoRA) leaves W as it is, and adds B A x.
"""

import math
import random
import re
import zlib
from dataclasses import dataclass, field

from .tickets import TOPICS, Ticket

Matrix = list[list[float]]
TEAMS = list(TOPICS["general"])
FEATURES, RANK, EPOCHS, RATE = 1024, 2, 20, 0.05


def features(text: str) -> list[int]:
    return [zlib.crc32(word.encode()) % FEATURES for word in re.findall(r"\w+", text.lower())]


def multiply(matrix: Matrix, words: list[int]) -> list[float]:
    return [math.fsum(row[word] for word in words) for row in matrix]


def dot(left: list[float], right: list[float]) -> float:
    return math.fsum(x * y for x, y in zip(left, right, strict=True))


def descend(matrix: Matrix, words: list[int], gradient: list[float]) -> None:
    for row, slope in zip(matrix, gradient, strict=True):
        for word in words:
            row[word] -= RATE * slope


@dataclass
class Classifier:
    w: Matrix
    a: Matrix = field(default_factory=list)  # a base model alone has rank 0
    b: Matrix = field(default_factory=lambda: [[] for _ in TEAMS])

    def scores(self, words: list[int]) -> list[float]:
        hidden = multiply(self.a, words)
        return [score + dot(row, hidden) for score, row in zip(multiply(self.w, words), self.b, strict=True)]

    def predict(self, text: str) -> str:
        scores = self.scores(features(text))
        return TEAMS[scores.index(max(scores))]

    def accuracy(self, tickets: list[Ticket]) -> float:
        return sum(self.predict(text) == team for text, team in tickets) / len(tickets)

    def gradient(self, words: list[int], team: str) -> list[float]:
        """Return the gradient of the cross-entropy loss with respect to the scores."""
        odds = [math.exp(score) for score in self.scores(words)]
        return [value / math.fsum(odds) - (name == team) for name, value in zip(TEAMS, odds, strict=True)]


def train_base(tickets: list[Ticket]) -> Classifier:
    model = Classifier([[0.0] * FEATURES for _ in TEAMS])
    for text, team in tickets * EPOCHS:
        words = features(text)
        descend(model.w, words, model.gradient(words, team))
    return model


def train_adapter(base: Classifier, tickets: list[Ticket], seed: int) -> Classifier:
    generator = random.Random(seed)
    a = [[generator.uniform(-0.1, 0.1) for _ in range(FEATURES)] for _ in range(RANK)]
    model = Classifier(base.w, a, [[0.0] * RANK for _ in TEAMS])
    for text, team in tickets * EPOCHS:
        words = features(text)
        gradient, hidden = model.gradient(words, team), multiply(model.a, words)
        descend(model.a, words, [dot(gradient, [row[r] for row in model.b]) for r in range(RANK)])
        for row, slope in zip(model.b, gradient, strict=True):
            for r in range(RANK):
                row[r] -= RATE * slope * hidden[r]
    return model
