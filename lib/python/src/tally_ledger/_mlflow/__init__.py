"""The parts of the MLflow registry store.

names    converts names, and maps aliases and stages to environments.
tags     names the tags of models and versions.
tables   defines the store's tables in MLflow's database.
locate   finds the files of a version.
files    hashes them, and caches the result.
events   builds the event for a change.
outbox   records a change in the ledger, and then applies it in MLflow.
gate     asks the ledger whether an alias, a stage or `latest` may resolve.

The importer shares names, tags, locate and events, which need no database.
"""
