"""The table of metrics that approvers see."""

from decimal import Decimal

import pytest

from tally_ledger import Metric
from tally_ledger.errors import NotFoundError


@pytest.mark.usefixtures("adapter")
def test_metrics_are_exact(ledger):
    rows = ledger.metrics("scorer/1", environment="production")
    assert Metric("quality", "first", "accuracy", "", Decimal("0.9"), None, "", None, "") in [
        Metric(**{**vars(row), "value_in_use": None}) for row in rows
    ]
    with pytest.raises(NotFoundError):
        ledger.metrics("scorer/absent", environment="production")
