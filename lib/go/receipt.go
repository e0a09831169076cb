package tally

import (
	"bytes"
	"context"
	"errors"
	"time"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// A Receipt describes an event that is proven to be in the log. It does not show that
// an approval still holds; [Client.Check] does.
type Receipt struct {
	Index     uint64    `json:"index"`   // the record's position in the log
	Time      time.Time `json:"time"`    // when the ledger recorded the event
	Type      string    `json:"type"`    // such as "version.registered"
	Subject   string    `json:"subject"` // such as "model/scorer/version/1"
	Actor     string    `json:"actor"`   // such as "principal/alice"
	EventHash Hash      `json:"event_hash"`
	Root      Hash      `json:"manifest_root,omitzero"` // of the event's adapter, if any
	Allowed   bool      `json:"allowed"`                // the event took effect
	Proof     []byte    `json:"proof"`                  // the contents of a .tlog-proof file
}

// VerifyReceipt verifies the contents of a .tlog-proof file, as "tally verify" does.
// The error is nil only if the event was recorded and allowed. A valid receipt of a
// denied or void event is returned together with [ErrDenied].
func (t *Trust) VerifyReceipt(ctx context.Context, proof []byte) (Receipt, error) {
	var out struct {
		Receipt
		Kind        string       `json:"kind"`
		FailedRules []FailedRule `json:"failed_rules"`
	}
	err := t.run(ctx, verifier.Call{
		Args:  []string{"verify", "--json", "--trust=" + trustPath, proofPath},
		Files: map[string][]byte{"proof": proof},
	}, &out)
	var denial *Error
	if errors.As(err, &denial) && denial.Code == ErrDenied {
		denial.FailedRules = out.FailedRules
	} else if err != nil {
		return Receipt{}, err
	}
	// The command also accepts an evidence pack.
	if out.Kind != "event" {
		return Receipt{}, errorf(ErrMalformed, "the proof is not the receipt of an event")
	}
	out.Allowed, out.Proof = err == nil, bytes.Clone(proof)
	return out.Receipt, err
}
