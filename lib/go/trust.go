package tally

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"regexp"
	"strings"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// These are the paths at which the WebAssembly module sees files that are in memory.
const (
	trustPath = verifier.Memory + "trust"
	proofPath = verifier.Memory + "proof"
)

// A Trust is a ledger's trust file, which names the keys that a proof needs.
// It is safe for concurrent use, and its methods use no network. A stop that they verify
// counts for every [Client] of this Trust.
type Trust struct {
	text        []byte
	ledgerID    Hash
	fingerprint string
	witnessed   bool // a proof needs outside witnesses, and so can lag
	stops       *stopMemory
	parent      *Trust // set in a client's copy
}

// LoadTrust reads a trust file. Get that file from the ledger's operator, and never from
// the server whose responses it is to verify.
func LoadTrust(ctx context.Context, path string) (*Trust, error) {
	if path == "" {
		return nil, errorf(ErrInvalid, "the path of the trust file is empty; if it comes from TALLY_TRUST, export that variable")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, pathError("the trust file", err)
	}
	return ParseTrust(ctx, text)
}

// ParseTrust parses the contents of a trust file.
func ParseTrust(ctx context.Context, text []byte) (*Trust, error) {
	t := &Trust{text: bytes.Clone(text), stops: new(stopMemory)}
	var out struct {
		LedgerID    Hash   `json:"ledger_id"`
		Fingerprint string `json:"fingerprint"`
		Witnessed   bool   `json:"needs_witnesses"`
	}
	if err := t.run(ctx, verifier.Call{Args: []string{"trust", trustPath}}, &out); err != nil {
		return nil, err
	}
	t.ledgerID, t.fingerprint, t.witnessed = out.LedgerID, out.Fingerprint, out.Witnessed
	return t, nil
}

// LedgerID returns the id of the ledger.
func (t *Trust) LedgerID() Hash { return t.ledgerID }

// Fingerprint returns the short hash with which people compare copies of a trust file.
func (t *Trust) Fingerprint() string { return t.fingerprint }

// run is runVerifier with the trust file at trustPath. It remembers the stops that the run verifies.
func (t *Trust) run(ctx context.Context, call verifier.Call, out any) error {
	_, err := t.runDepending(ctx, call, out)
	return err
}

// runDepending also returns the keys on which a yes depends.
func (t *Trust) runDepending(ctx context.Context, call verifier.Call, out any) ([]mark, error) {
	files := map[string][]byte{"trust": t.text}
	maps.Copy(files, call.Files)
	call.Files, call.Args = files, append([]string{"--stops"}, call.Args...)
	result, err := verifier.Run(ctx, call)
	if err != nil {
		return nil, decodeOutput(result, err, out)
	}
	rest, report, err := cutStopReport(result.Stdout)
	if err != nil && result.Status == 0 {
		return nil, err
	}
	if t.stops != nil { // the zero Trust has none, and verifies nothing
		t.stops.add(report.Stops)
		t.stops.updateSeen(report.Seen)
	}
	result.Stdout = rest
	return report.Depends, decodeOutput(result, nil, out)
}

var messagePrefix = regexp.MustCompile(`(?m)^tally[a-z ]*: `)

// runVerifier runs a command of the module, and returns nil only for exit status 0.
// It decodes any output into out, even after another status.
func runVerifier(ctx context.Context, call verifier.Call, out any) error {
	result, err := verifier.Run(ctx, call)
	return decodeOutput(result, err, out)
}

// decodeOutput converts what verifier.Run returned, as runVerifier describes.
func decodeOutput(result verifier.Result, err error, out any) error {
	switch {
	case errors.As(err, new(*Error)): // from call.Ask
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return errorf(ErrTimeout, "the verifier did not finish in time: %w", err)
	case err != nil:
		return errorf(ErrIO, "the verifier did not finish: %w", err)
	}
	err = json.Unmarshal(result.Stdout, out)
	if result.Status != 0 {
		message := messagePrefix.ReplaceAllString(strings.TrimSpace(result.Stderr), "")
		return errorf(Code(result.Status), "%s", strings.ReplaceAll(message, "\n", "; "))
	}
	if err != nil {
		return errorf(ErrMalformed, "cannot decode the verifier's output: %v", err)
	}
	return nil
}

func pathError(object string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return errorf(ErrNotFound, "cannot find %s: %w", object, err)
	}
	return errorf(ErrIO, "cannot read %s: %w", object, err)
}
