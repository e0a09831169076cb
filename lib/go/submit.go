package tally

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A SignedEvent is an event with its signatures and documents. The ledger records it at most
// once, however often it is submitted. It can be stored as JSON, which is as confidential as the
// documents are.
type SignedEvent struct {
	batch batch
}

// A batch is the request of /v1/batches.
type batch struct {
	Events      [1][]byte    `json:"events"`
	Signatures  []signature  `json:"signatures"`
	Documents   []attachment `json:"documents,omitempty"`
	SkipEffects bool         `json:"skip_effects"`
}

type signature struct {
	PublicKey string `json:"public_key"`
	Signature string `json:"signature"`
}

// Hash returns the event hash.
func (s SignedEvent) Hash() Hash { return leafHash(s.batch.Events[0]) }

// MarshalJSON implements [json.Marshaler].
func (s SignedEvent) MarshalJSON() ([]byte, error) { return json.Marshal(s.batch) }

// UnmarshalJSON implements [json.Unmarshaler].
func (s *SignedEvent) UnmarshalJSON(text []byte) error {
	*s = SignedEvent{}
	return json.Unmarshal(text, &s.batch)
}

// A PendingError reports that an event was sent, but no valid receipt came back. The event may be
// recorded. Pass Event to [Client.Submit]: repeating the original call can make a second event.
type PendingError struct {
	Event *SignedEvent
	Err   error
}

func (e *PendingError) Error() string {
	return fmt.Sprintf("%v; the event %v may be recorded, so submit it again", e.Err, e.Event.Hash())
}

func (e *PendingError) Unwrap() error { return e.Err }

// Submit sends a signed event, and returns its verified record, even if an earlier attempt has
// recorded it. Its errors are those of a [Writer].
func (c *Client) Submit(ctx context.Context, event *SignedEvent) (Result, error) {
	if event == nil || len(event.batch.Events[0]) == 0 {
		return Result{}, errorf(ErrInvalid, "the signed event is empty")
	}
	if event.lacksSignature() {
		return Result{}, &CosignError{event}
	}
	var response struct {
		Outcomes [1]struct{ Receipt string }
		Notes    []string
	}
	attempts := 0
	err := retry(ctx, func() error {
		attempts++
		return c.call(ctx, http.MethodPost, "/v1/batches", event.batch, &response)
	})
	if status := httpStatus(err); err != nil && status != http.StatusUnprocessableEntity {
		// A refusal says nothing about earlier attempts, unless the event's id is taken.
		if status == http.StatusConflict || attempts == 1 && status/100 == 4 {
			return Result{}, err
		}
		return Result{}, &PendingError{event, err}
	}
	p, err := c.trust.openReceipt(ctx, []byte(response.Outcomes[0].Receipt))
	if err == nil {
		p, err = c.awaitWitnesses(ctx, p)
	}
	if err == nil && p.EventHash != event.Hash() {
		err = errorf(ErrMismatch, "the server returned the receipt of record %d, which has another event", p.Index)
	}
	if err != nil {
		return Result{}, &PendingError{event, err}
	}
	result := Result{Record: p.Record, Proof: p.proof, Notes: response.Notes}
	if !p.Allowed {
		return result, denial(fmt.Sprintf("the event was denied in record %d", p.Index), p.failedRules)
	}
	return result, nil
}

// send signs and submits a stamped copy of the draft's event. As the command does, it records
// nothing if only a precondition fails.
func (w *Writer) send(ctx context.Context, d *draft, event *tallypb.Event) (Result, error) {
	if err := w.vet(ctx, d, event); err != nil || d.dryRun {
		return Result{}, err
	}
	documents := w.attach(ctx, d, event)
	if err := ctx.Err(); err != nil {
		return Result{}, err
	}
	signed, err := w.sign(event, d.signers)
	if err != nil {
		return Result{}, err
	}
	signed.batch.Documents = documents
	result, err := w.saveAndSubmit(ctx, d, signed)
	if httpStatus(err) == http.StatusBadRequest && len(documents) > 0 && d.isReproducible() && w.lacksStore(ctx) {
		d.notef("warning: the server has no document store, so approvers cannot read the event's documents; supply them with 'tally documents add'")
		bare := *signed
		bare.batch.Documents = nil
		return w.saveAndSubmit(ctx, d, &bare)
	}
	return result, err
}

func (w *Writer) saveAndSubmit(ctx context.Context, d *draft, signed *SignedEvent) (Result, error) {
	if d.save != nil {
		if err := d.save(signed); err != nil {
			return Result{}, err
		}
	}
	return w.client.Submit(ctx, signed)
}

func (w *Writer) sign(event *tallypb.Event, signers []signer) (*SignedEvent, error) {
	encoded, err := proto.Marshal(event)
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot encode the event: %w", err)
	}
	signed := &SignedEvent{batch{Events: [1][]byte{encoded}, SkipEffects: true}}
	for _, s := range signers {
		value, err := s.sign(w.client.trust.LedgerID(), signed.Hash())
		if err != nil {
			return nil, errorf(ErrIO, "cannot sign with the key %v: %w", s.id, err)
		}
		signed.batch.Signatures = append(signed.batch.Signatures, signature{hex.EncodeToString(s.public), hex.EncodeToString(value)})
	}
	return signed, nil
}

func denial(detail string, rules []FailedRule) *Error {
	var causes, remedies []string
	for _, rule := range rules {
		causes = append(causes, fmt.Sprintf("%s (rule %d, %s)", rule.Text, rule.ID, rule.Name))
		if rule.Remedy != "" {
			remedies = append(remedies, rule.Remedy)
		}
	}
	return &Error{
		Code:        ErrDenied,
		Detail:      detail + ": " + strings.Join(causes, "; "),
		Remedy:      strings.Join(remedies, "; "),
		FailedRules: rules,
	}
}
