"""The parts of the importer.

table     reads and writes CSV files as spreadsheets save them.
names     proposes names that are valid in the ledger.
naming    derives a model and a version from a location.
plan      holds the rows of a plan, and merges what a source has into them.
sources   finds the versions in a folder tree or a list, and fetches their files.
registry  does the same for an MLflow registry; registry_search lists its versions.
scan      reads a folder tree, and classifies its files.
layout    tells whether a folder is one model.
tree      gives every file of a tree to one row, or skips it with a reason.
choice    selects a row's files, and checks them as a registration does.
known     reads what the ledger has recorded.
bases     gives each base a row of its own.
review    completes a plan, and compares it with the sources and the ledger.
drift     finds ignored cells, and approvals of versions that are not live.
record    records the rows of a plan.
"""
