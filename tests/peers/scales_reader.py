"""Read a whole log over HTTP with tlog-scales, and print the number of entries.

open_log.py runs this in the environment of that package: scales_reader.py LOG_KEY URL
"""

import hashlib
import sys

from tlog_scales.backend import make_backend
from tlog_scales.reader import TilesReader
from tlog_scales.signing import Vkey

reader = TilesReader(make_backend(sys.argv[2]))
checkpoint = reader.get_checkpoint()
checkpoint.verify(Vkey.from_string(sys.argv[1]))
for index in range(checkpoint.size):
    leaf = hashlib.sha256(b"\0" + reader.get_entry(index)).digest()
    if leaf != reader.mth(index, index + 1):
        sys.exit(f"entry {index} does not match its tile")
    if index % 256 == 0 or index == checkpoint.size - 1:
        reader.get_inclusion_proof(index, checkpoint.size).check(leaf, checkpoint.root_hash)
sys.stdout.write(f"{checkpoint.size}\n")
