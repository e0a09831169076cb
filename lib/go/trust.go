package tally

// A Trust is a ledger's trust file, which names the keys that a proof needs.
// It is immutable, and safe for concurrent use.
type Trust struct {
	text     []byte
	ledgerID Hash
}

// LedgerID returns the id of the ledger.
func (t *Trust) LedgerID() Hash { return t.ledgerID }
