#!/usr/bin/env bash
# Goal: a ledger of three nodes that a release wrote opens, and what its users typed still works. Method: the check that lies beside
# it in $TALLY_SHARED/released. Its nodes have fixed addresses: one run at a time on a machine.
set -eu
check=${TALLY_SHARED:-}/released/check
[ -x "$check" ] || { echo "skipped: TALLY_SHARED names no folder with the archived ledgers, released/check"; exit 77; }
exec flock --close "$check" "$check" "$TALLY_BIN_DIR"
