package verifier

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/bits"
	"slices"
	"testing"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

type receipt struct {
	Verdict, Record, Root string
	Unwitnessed           bool
	Size                  int
	RootBefore            string `json:"root_before"`
	RootAfter             string `json:"root_after"`
}

// treeRoot is the Merkle Tree Hash of RFC 6962.
func treeRoot(records [][]byte) []byte {
	var input []byte
	if len(records) == 1 {
		input = slices.Concat([]byte{0}, records[0])
	} else if len(records) > 1 {
		left := 1 << (bits.Len(uint(len(records)-1)) - 1)
		input = slices.Concat([]byte{1}, treeRoot(records[:left]), treeRoot(records[left:]))
	}
	root := sha256.Sum256(input)
	return root[:]
}

func TestReceiptsGiveTheRootOfEveryPrefix(t *testing.T) {
	ledger := tallytest.Start(t)
	var records [][]byte
	for index, size := 0, 1; index < size; index++ {
		path := ledger.Path(fmt.Sprint(index, ".tlog-proof"))
		ledger.Run(t, "prove", fmt.Sprint("--index=", index), "--out="+path)
		printed := expect(t, 0, Call{Args: []string{"receipts", ledger.TrustFile, path}, Host: true}).Stdout
		got := decode[struct{ Receipts []receipt }](t, printed).Receipts[0]
		records, size = append(records, must(hex.DecodeString(got.Record))), got.Size
		before, after := hex.EncodeToString(treeRoot(records[:index])), hex.EncodeToString(treeRoot(records))
		if got.RootBefore != before || got.RootAfter != after || (got.Root == after) != (index+1 == size) {
			t.Fatalf("record %d: %+v, want %s and %s", index, got, before, after)
		}
	}
	if len(records) < 8 {
		t.Errorf("the ledger has only %d records", len(records))
	}
}

// The command "receipts" differs from "verify" only in what it reports instead of refusing.
func TestReceiptsAgreeWithSuite(t *testing.T) {
	for _, c := range suiteCases(t) {
		if c.Kind != "receipt" || c.Model != "" {
			continue
		}
		call, want := c.call(), c.Expected
		call.Args = []string{"receipts", Memory + "trust", c.folder + c.Proof, c.folder + c.Proof}
		if want.Verdict == "rejected" && want.Reason != "not-an-event" && want.Reason != "not-witnessed" {
			if got := must(Run(t.Context(), call)); got.Status == 0 || len(got.Stdout) > 0 {
				t.Errorf("%s: accepted with %s", c.folder, got.Stdout)
			}
			continue
		}
		got := decode[struct{ Receipts []receipt }](t, expect(t, 0, call).Stdout).Receipts[1]
		if (got.Verdict == "allow" && !got.Unwitnessed) != (want.Verdict == "yes") {
			t.Errorf("%s: %+v, want %s", c.folder, got, want.Verdict)
		}
	}
}
