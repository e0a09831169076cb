package tally

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"regexp"
	"testing"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

func TestVerifyReceiptAgreesWithCommand(t *testing.T) {
	l := tallytest.Start(t)
	trust := checker(t, l, l.URL).trust
	read := func(name string) []byte {
		proof, err := os.ReadFile(l.Path(name))
		if err != nil {
			t.Fatal(err)
		}
		return proof
	}
	l.Run(t, "register", "scorer/1", "--base=tiny-llama", "--out=allowed", "adapter")
	l.Try("promote", "scorer/1", "--environment=production", "--record-denial", "--out=denied")
	l.Run(t, "check", "--endpoint=chat", "--out=status", "live-adapter")
	writeFile(t, l.Path("cut"), read("allowed")[:200])
	writeFile(t, l.Path("moved"), regexp.MustCompile(`\nindex \d+`).ReplaceAll(read("allowed"), []byte("\nindex 1")))

	for name, code := range map[string]Code{
		"allowed": 0, "denied": ErrDenied, "status": ErrInvalid, "cut": ErrMalformed, "moved": ErrProof,
	} {
		stdout, status := l.Try("verify", "--json", name)
		var want Receipt
		if code == 0 || code == ErrDenied {
			want.Allowed, want.Proof = code == 0, read(name)
			if err := json.Unmarshal([]byte(stdout), &want); err != nil || want.Actor != "principal/alice" {
				t.Fatalf("%s: %v in %s", name, err, stdout)
			}
		}
		got, err := trust.VerifyReceipt(t.Context(), read(name))
		if Code(status) != code || exitStatus(err) != code || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the command gives %d, and Go record %d and %v", name, status, got.Index, err)
		}
		var denial *Error
		if code == ErrDenied && (!errors.As(err, &denial) || len(denial.FailedRules) == 0) {
			t.Errorf("%v names no rule", err)
		}
	}
}
