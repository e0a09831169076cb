"""The tags that the store reads and writes."""

BASE_TAG, TIER_TAG = "tally.base", "tally.risk-tier"  # written by users
RECORD_TAG, ERROR_TAG = "tally.record", "tally.error"  # written only by the store
TAKEN = "subject_exists"  # in a status message; see _wording.says_number_is_taken()
