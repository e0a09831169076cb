package tally

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strings"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// A proven is a record whose receipt the WebAssembly module has verified.
type proven struct {
	Record
	proof       []byte
	leaf        []byte
	tree        frontier // ends with this record
	failedRules []FailedRule
	recoveredMS uint64
	unwitnessed bool // the receipt lacks only the trust file's outside witnesses
}

// prove returns a record that satisfies the whole trust file.
func (c *Client) prove(ctx context.Context, index uint64) (proven, error) {
	p, err := c.proveByMembers(ctx, index)
	if err != nil {
		return proven{}, err
	}
	return c.awaitWitnesses(ctx, p)
}

// proveByMembers does not wait for outside witnesses, whose outage must not prevent a stop.
func (c *Client) proveByMembers(ctx context.Context, index uint64) (proven, error) {
	return c.fetchReceipt(ctx, index, "")
}

func (c *Client) awaitWitnesses(ctx context.Context, p proven) (proven, error) {
	if !p.unwitnessed {
		return p, nil
	}
	witnessed, err := c.fetchReceipt(ctx, p.Index, "?witnessed=true")
	switch {
	case err != nil:
		return proven{}, err
	case witnessed.unwitnessed:
		return proven{}, errorf(ErrQuorum, "the receipt of record %d lacks the outside witnesses; give the server a trust file that requires them", p.Index)
	case witnessed.Cursor != p.Cursor:
		return proven{}, errorf(ErrSplitView, "the two receipts of record %d contradict each other; tell the ledger's operator", p.Index)
	}
	return witnessed, nil
}

func (c *Client) fetchReceipt(ctx context.Context, index uint64, query string) (proven, error) {
	var proof []byte
	if err := c.get(ctx, fmt.Sprintf("/v1/receipts/%d%s", index, query), &proof); err != nil {
		return proven{}, err
	}
	p, err := c.trust.openReceipt(ctx, proof)
	if err == nil && p.Index != index {
		return proven{}, errorf(ErrProof, "the server returned the receipt of record %d for record %d", p.Index, index)
	}
	return p, err
}

// openReceipt verifies the receipt of any record, even a denied one.
func (t *Trust) openReceipt(ctx context.Context, proof []byte) (proven, error) {
	var output struct {
		Receipts [1]struct {
			Index, Size uint64
			Record      string
			Unwitnessed bool
			RecoveredMS uint64       `json:"recovered_ms"`
			RootAfter   Hash         `json:"root_after"`
			FailedRules []FailedRule `json:"failed_rules"`
		}
	}
	call := verifier.Call{
		Args:  []string{"receipts", trustPath, proofPath},
		Files: map[string][]byte{"proof": proof},
	}
	if err := t.run(ctx, call, &output); err != nil {
		return proven{}, err
	}
	receipt := output.Receipts[0]
	leaf, err := hex.DecodeString(receipt.Record)
	// With the subtrees, one receipt proves a whole page. The module's root confirms that they
	// are those of the path that it has verified.
	before := frontierBefore(receipt.Index, receipt.Size, inclusionPath(proof))
	if err != nil || len(before.roots) != bits.OnesCount64(before.size) || before.with(leaf).cursor().Root != receipt.RootAfter {
		return proven{}, errorf(ErrProof, "cannot read the inclusion path of record %d", receipt.Index)
	}
	p := proven{proof: proof, leaf: leaf, tree: before.with(leaf), failedRules: receipt.FailedRules, unwitnessed: receipt.Unwitnessed, recoveredMS: receipt.RecoveredMS}
	p.Record, err = newRecord(leaf, p.tree)
	return p, err
}

// inclusionPath returns the hashes of a proof file, which precede its empty line.
func inclusionPath(proof []byte) []Hash {
	var path []Hash
	head, _, _ := strings.Cut(string(proof), "\n\n")
	for line := range strings.Lines(head) {
		if hash, err := base64.StdEncoding.DecodeString(line); err == nil && len(hash) == len(Hash{}) {
			path = append(path, Hash(hash))
		}
	}
	return path
}
