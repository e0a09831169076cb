"""The version of this package, which its build takes from Tally's CMakeLists.txt."""

from importlib import metadata

try:
    __version__ = metadata.version("tally-ledger")
except metadata.PackageNotFoundError:  # The package was copied without its metadata.
    __version__ = "unknown"
