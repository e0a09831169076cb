"""Every search of the package for the wording of a message.

Each concerns a text that is already stored and has no field for the fact.
"""

from __future__ import annotations


def says_number_is_taken(status_message: str) -> bool:
    """Tell whether MLflow's stored message says that the ledger has another version of the number.

    Such a message names the rule that denied the registration.
    """
    return "subject_exists" in status_message
