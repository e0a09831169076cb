"""The tags that the store reads and writes."""

BASE_TAG, TIER_TAG = "tally.base", "tally.risk-tier"  # written by users
AUTHORS_TAG = "tally.authors"  # written by users: principals, separated by commas
RECORD_TAG, ERROR_TAG = "tally.record", "tally.error"  # written only by the store
TAKEN = "subject_exists"  # in a status message; see _wording.says_number_is_taken()
