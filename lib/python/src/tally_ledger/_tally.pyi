# declare.py generates this module from lib/include/tally, where the types are documented.
from typing import Any

ffi: Any
lib: Any
