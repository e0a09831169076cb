package tally

import (
	"crypto/ed25519"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

// Errors name what a Go caller wrote, and not the options of the embedded commands.
func TestMistakesHaveRemedies(t *testing.T) {
	ctx, client := t.Context(), &Client{trust: new(Trust), now: time.Now}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	writer, err := client.NewWriter("alice", key)
	if err != nil {
		t.Fatal(err)
	}
	event := &tallypb.Event{Subject: "model/m", Payload: &tallypb.Event_ModelCreated{}}
	missing := filepath.Join(t.TempDir(), "tiny-llama")
	errOf := func(_ any, err error) error { return err }
	for _, c := range []struct {
		err  error
		code Code
		text string
	}{
		{errOf(LoadTrust(ctx, "")), ErrInvalid, "TALLY_TRUST"},
		{errOf(LoadKey("")), ErrInvalid, "TALLY_KEY"},
		{errOf(ParseKey([]byte("alice+0e3494ef+AXYg"))), ErrMalformed, ".pub"},
		{errOf(client.Check(ctx, Question{Environment: "e", Model: "m", Version: "1", Dir: "d"})), ErrInvalid, "MODEL/VERSION"},
		{errOf(client.Check(ctx, Question{Environment: "e", Dir: "d", BaseDir: missing})), ErrNotFound, "BaseDir"},
		{errOf(client.trust.VerifyStatus(ctx, nil, Question{}, 3600*time.Nanosecond)), ErrInvalid, "time.Hour"},
		{errOf(client.trust.VerifyStatus(ctx, nil, Question{Environment: "e", Hosted: "p:m"}, time.Hour)), ErrInvalid, "NoFiles"},
		{errOf(writer.Register(ctx, Registration{Version: "m/1", Dir: "d", Base: "acme/llama"})), ErrInvalid, "hub id"},
		{errOf(writer.Append(ctx, event, WithCosigner(key, tallypb.Meaning_MEANING_APPROVE))), ErrSigners, "another person"},
	} {
		if !errors.Is(c.err, c.code) || !strings.Contains(c.err.Error(), c.text) {
			t.Errorf("got %v; want code %d and a mention of %q", c.err, int(c.code), c.text)
		}
	}
}

func TestRecordedDenialHasTheDryRunsReason(t *testing.T) {
	err := denial("the event was denied in record 7", []FailedRule{{ID: 2300, Text: "a rule of the policy"}})
	explainDenial(err, Forecast{FailedRules: []FailedRule{{ID: 2300, Text: "requires the role deployer"}}})
	if !strings.Contains(err.Error(), "role deployer") || err.FailedRules[0].Text != "a rule of the policy" {
		t.Errorf("got %v with the rules %v; want the reason in the text alone", err, err.FailedRules)
	}
}
