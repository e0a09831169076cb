package tally

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"encoding/hex"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// AwaitCosigner is [WithCosigner] for a key that another process holds. The call signs the event
// with its other keys, records nothing, and returns a [*CosignError].
func AwaitCosigner(key crypto.PublicKey, meaning tallypb.Meaning) WriteOption {
	return WithCosigner(absentKey{key}, meaning)
}

// An absentKey gives an empty signature.
type absentKey struct{ public crypto.PublicKey }

func (k absentKey) Public() crypto.PublicKey { return k.public }

func (absentKey) Sign(io.Reader, []byte, crypto.SignerOpts) ([]byte, error) { return nil, nil }

// A CosignError reports that an event is not recorded, because it still lacks the signature of a
// key of [AwaitCosigner]. Send Event as JSON to that key's holder, who passes it to [Cosign].
// The error matches [ErrSigners].
type CosignError struct {
	Event *SignedEvent
}

func (e *CosignError) Error() string {
	return fmt.Sprintf("tally: the event %v is not recorded, because it awaits a cosigner", e.Event.Hash())
}

func (e *CosignError) Unwrap() error { return ErrSigners }

func (s *SignedEvent) lacksSignature() bool {
	return slices.ContainsFunc(s.batch.Signatures, func(s signature) bool { return s.Signature == "" })
}

// Cosign makes a call sign and submit the event of a [*CosignError], instead of building a new
// one. The cosigner makes the same call as the actor, and so says what it agrees to. The error
// matches [ErrMismatch] if the event says anything else, apart from the actor's comment and
// other salted documents.
func Cosign(event *SignedEvent) WriteOption {
	return func(d *draft) error {
		if event == nil {
			return errorf(ErrInvalid, "the event to cosign is nil")
		}
		d.cosigns = event
		return nil
	}
}

func (w *Writer) cosign(ctx context.Context, d *draft) (Result, error) {
	event := new(tallypb.Event)
	if err := proto.Unmarshal(d.cosigns.batch.Events[0], event); err != nil {
		return Result{}, errorf(ErrMalformed, "cannot decode the event to cosign: %v", err)
	}
	wanted := w.asCosigned(d, event)
	if other := cmp.Or(difference(event, wanted), otherDetail(event, wanted)); other != "" {
		return Result{}, errorf(ErrMismatch, "the event to cosign (%s of %.200s) is not the one that this call describes, because it has %s; nothing was signed",
			payloadName(event), event.Subject, other)
	}
	own := w.signer
	required := slices.IndexFunc(event.RequiredSigners, func(s *tallypb.RequiredSigner) bool { return bytes.Equal(s.KeyId, own.id[:]) })
	at := slices.IndexFunc(d.cosigns.batch.Signatures, func(s signature) bool { return s.PublicKey == hex.EncodeToString(own.public) })
	if required < 0 || at < 0 || event.Actor == w.actor || len(d.signers) > 0 {
		return Result{}, errorf(ErrSigners, "the event does not await the key %v as a cosigner; each cosigner needs its own call, with the key of AwaitCosigner", own.id)
	}
	own.meaning = event.RequiredSigners[required].Meaning

	if err := w.preview(ctx, d, event); err != nil || d.dryRun {
		return Result{}, err
	}
	return w.signAndSubmit(ctx, d, own, at)
}

// otherDetail compares what [difference] ignores. An actor can misdescribe the files of a root.
func otherDetail(event, wanted *tallypb.Event) string {
	sameArtifact := func(a, b *tallypb.Artifact) bool { return proto.Equal(a, b) }
	switch {
	case !slices.EqualFunc(event.Artifacts, wanted.Artifacts, sameArtifact):
		return "other facts about the files"
	case len(wanted.ExpectedHead) > 0 && !bytes.Equal(event.ExpectedHead, wanted.ExpectedHead):
		return "another expected head"
	}
	return ""
}

// asCosigned returns the wanted event, with the fields that only the actor can choose.
func (w *Writer) asCosigned(d *draft, event *tallypb.Event) *tallypb.Event {
	wanted := proto.CloneOf(d.event)
	ledger := w.client.trust.LedgerID()
	wanted.Schema, wanted.LedgerId, wanted.Actor = 1, ledger[:], cmp.Or(wanted.Actor, event.Actor)
	if withdrawal := wanted.GetDatasetConsentWithdrawn(); withdrawal != nil && withdrawal.EffectiveMs == wanted.ClaimedTimeMs {
		withdrawal.EffectiveMs = event.ClaimedTimeMs // both mean "now"
	}
	// Either signer's search for the incident can fail, which must not prevent the stop.
	named := cmp.Or(event.GetVersionRevoked().GetIncident(), event.GetVersionQuarantined().GetIncident())
	if d.incident != "" && (named == "" || named == d.incident) {
		switch payload := wanted.Payload.(type) {
		case *tallypb.Event_VersionRevoked:
			payload.VersionRevoked.Incident = named
		case *tallypb.Event_VersionQuarantined:
			payload.VersionQuarantined.Incident = named
		}
	}
	return wanted
}

// signAndSubmit sets one signature in a copy of the event to cosign.
func (w *Writer) signAndSubmit(ctx context.Context, d *draft, own signer, at int) (Result, error) {
	signed := *d.cosigns
	value, err := own.sign(w.client.trust.LedgerID(), signed.Hash())
	if err != nil {
		return Result{}, errorf(ErrIO, "cannot sign with the key %v: %w", own.id, err)
	}
	signed.batch.Signatures = slices.Clone(signed.batch.Signatures)
	signed.batch.Signatures[at].Signature = hex.EncodeToString(value)
	return w.saveAndSubmit(ctx, d, &signed)
}
