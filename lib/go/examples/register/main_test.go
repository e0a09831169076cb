package main

import (
	"errors"
	"testing"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/internal/tallytest"
)

func TestApprovalAndRevocation(t *testing.T) {
	l := tallytest.Start(t)
	t.Setenv("TALLY_GATEWAY", l.URL)
	t.Setenv("TALLY_TOKEN", l.Token)
	t.Setenv("TALLY_TRUST", l.TrustFile)
	t.Setenv("TALLY_KEY", l.Path("alice"))
	expect := func(want error) {
		t.Helper()
		version := tally.Registration{Version: "scorer/1", Base: "tiny-llama", Dir: l.Path("adapter")}
		if err := run(t.Context(), version); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	expect(tally.ErrNotApproved)
	l.Run(t, "request", "scorer/1", "--environment=production")
	l.Run(t, "approve", "scorer/1", "--key=bob")
	l.Run(t, "promote", "scorer/1", "--key=carol", "--environment=production")
	expect(nil)
	l.Run(t, "revoke", "scorer/1", "--key=bob", "--with=carol", "--cause=safety")
	expect(tally.ErrRevoked)
}
