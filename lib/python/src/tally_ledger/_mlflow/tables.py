"""The tables that the store keeps in MLflow's database."""

from sqlalchemy import BigInteger, Column, Integer, MetaData, String, Table, Text

TABLES = MetaData()
MODELS = Table(
    "tally_models",
    TABLES,
    Column("subject", String(64), primary_key=True),  # its permanent name in the ledger
    Column("name", String(256), unique=True),  # in MLflow; NULL: it was deleted
)
CHANGES = Table(
    "tally_changes",
    TABLES,
    Column("id", Integer, primary_key=True),
    Column("command", String(16), nullable=False),  # a `tally` command, or "import"
    Column("name", String(256), nullable=False),
    Column("version", Integer),
    Column("alias", String(256)),
    Column("person", String(256)),  # user of MLflow
    Column("event", Text),  # NULL: it was not made yet
    Column("due_ms", BigInteger, nullable=False),
    sqlite_autoincrement=True,  # ids are never reused
)
HASHES = Table(  # a cache
    "tally_hashes",
    TABLES,
    Column("source", String(64), primary_key=True),  # the SHA-256 of a download URI
    Column("listing", String(64), nullable=False),  # changes when the files change
    Column("root", String(64), nullable=False),  # their manifest root
)
VERDICTS = Table(  # it is used only with a proof cache
    "tally_verdicts",
    TABLES,
    Column("version", String(128), primary_key=True),  # its name in the ledger
    Column("environment", String(256), primary_key=True),
    Column("root", String(64), nullable=False),  # the registered manifest root
    Column("refusal", Text, nullable=False),  # why the store refused the ledger's yes, or ""
)
