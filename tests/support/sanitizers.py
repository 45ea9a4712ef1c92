"""What tests must know when tools/sanitize runs them."""

import os

# Every sanitized process must be able to write into this folder. It is None without sanitizers.
REPORTS = os.environ.get("SANITIZER_REPORTS")
# A test that replaces a node's environment must keep these, or the node's reports are lost.
OPTIONS = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
# A sanitizer holds freed memory back, so a node's size then says nothing.
ARE_ON = REPORTS is not None
