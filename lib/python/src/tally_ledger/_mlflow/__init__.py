"""The parts of the MLflow registry store.

names    converts names, and maps aliases and stages to environments.
tables   defines the store's tables and tags in MLflow's database.
files    finds and hashes the files of a version.
events   builds the event for a change.
outbox   records a change in the ledger, and then applies it in MLflow.
gate     asks the ledger whether an alias, a stage or `latest` may resolve.
"""
