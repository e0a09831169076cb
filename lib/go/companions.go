package tally

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A companion is a further stop that belongs to a stop, as the server reports it.
type companion struct {
	Subject, State, Text string
	Sources              []string // of a conversion, up to the retired version
}

// companions asks the server which further stops the draft needs now. The list is unverified.
func (w *Writer) companions(ctx context.Context, d *draft) ([]companion, error) {
	encoded, err := proto.Marshal(w.stamp(d.event))
	if err != nil {
		return nil, err
	}
	var response struct{ Companions []companion }
	err = w.client.call(ctx, http.MethodPost, "/v1/dry-runs/warnings", map[string]any{"event": encoded}, &response)
	if err == nil && response.Companions == nil {
		err = errorf(ErrLevel, "the server is too old to list the companions of a stop")
	}
	return response.Companions, err
}

// recordCompanion records a stop with the draft's cosigners that keep accepts.
func (w *Writer) recordCompanion(ctx context.Context, d *draft, event *tallypb.Event, keep func(signer) bool) (Result, error) {
	own := &draft{event: event, isStop: true, isCompanion: true, warned: true}
	event.OnBehalfOf = d.event.OnBehalfOf
	for _, s := range d.signers {
		if s.id != w.signer.id && keep(s) {
			own.signers = append(own.signers, s)
		}
	}
	return w.record(ctx, own, nil)
}

func isAbsent(s signer) bool {
	_, absent := s.key.(absentKey)
	return absent
}

func (d *draft) revokes() bool {
	return d.event.GetVersionRevoked() != nil ||
		d.event.GetBaseModelStatus().GetStatus() == tallypb.BaseStatus_BASE_STATUS_REVOKED
}

func (d *draft) retiresForHarm() bool {
	return !d.isCompanion && d.event.GetVersionRetired().GetCause() > tallypb.EndCause_END_CAUSE_AGE
}

// quarantineOf returns the quarantine that stops what the event revokes.
func quarantineOf(revocation *tallypb.Event) *tallypb.Event {
	if base := revocation.GetBaseModelStatus(); base != nil {
		return &tallypb.Event{Subject: revocation.Subject, Payload: &tallypb.Event_BaseModelStatus{
			BaseModelStatus: &tallypb.BaseModelStatus{ManifestRoot: base.ManifestRoot, Status: tallypb.BaseStatus_BASE_STATUS_QUARANTINED},
		}}
	}
	revoked := revocation.GetVersionRevoked()
	// A quarantine has every cause of a revocation, except for age and replacement.
	cause := tallypb.QuarantineCause_QUARANTINE_CAUSE_QUALITY
	if same, ok := tallypb.QuarantineCause_value["QUARANTINE"+strings.TrimPrefix(revoked.Cause.String(), "END")]; ok {
		cause = tallypb.QuarantineCause(same)
	}
	return &tallypb.Event{Subject: revocation.Subject, Payload: &tallypb.Event_VersionQuarantined{
		VersionQuarantined: &tallypb.VersionQuarantined{ManifestRoot: revoked.ManifestRoot, Cause: cause, Incident: revoked.Incident},
	}}
}

// quarantine records the quarantine of a revocation that lacks a signature, and notes the result.
// If keepsHead is false, the quarantine becomes the revocation's expected head, because a ledger
// below feature level 8 would otherwise deny the revocation.
func (w *Writer) quarantine(ctx context.Context, d *draft, keepsHead bool) {
	const unstopped = "warning: this revocation may have stopped nothing yet, because "
	brief, cancel := withStopWait(ctx)
	defer cancel()
	// A failed search must not prevent the stop.
	found, err := w.companions(brief, d)
	if err == nil && len(found) == 0 {
		return
	}
	if err == nil && (found[0].State != "ready" || d.dryRun) {
		d.note(found[0].Text)
		return
	}
	event := quarantineOf(d.event)
	if d.dryRun {
		d.notef(unstopped+"its quarantine is unknown: %v", err)
		return
	}
	if keepsHead && !w.client.acceptsEarlierHead(brief) {
		d.note(unstopped + "a quarantine could move the head that it names; omit ExpectedHead and EventId")
		return
	}
	result, err := w.recordCompanion(ctx, d, event, func(s signer) bool {
		return s.meaning == tallypb.Meaning_MEANING_RESPONSIBILITY && !isAbsent(s)
	})
	if err != nil {
		d.notef(unstopped+"its quarantine failed: %v", err)
		return
	}
	d.companions = append(d.companions, result)
	d.notef("%s is in quarantine now (record %d), because its revocation lacks a signature; "+
		"if you abandon the revocation, two people must release the quarantine", event.Subject, result.Index)
	if !keepsHead && len(d.event.ExpectedHead) > 0 {
		d.event.ExpectedHead = result.EventHash[:]
	}
}

// acceptsEarlierHead is false only if the ledger is known to be below feature level 8.
func (c *Client) acceptsEarlierHead(ctx context.Context) bool {
	var ledger struct {
		Level uint32 `json:"feature_level"`
	}
	return c.get(ctx, "/v1/ledger", &ledger) != nil || ledger.Level >= 8
}

// retireConversions completes a retirement for a harmful cause. It returns an error if a
// conversion that these signers may retire can still be running.
func (w *Writer) retireConversions(ctx context.Context, d *draft) error {
	found, err := w.companions(ctx, d)
	if err != nil {
		return fmt.Errorf("the conversions of %s may still run, so repeat the call: %w", d.event.Subject, err)
	}
	var failures []error
	for _, c := range found {
		switch {
		case c.State == "failed":
			failures = append(failures, errorf(ErrIO, "%s", c.Text))
		case c.State != "ready" || d.dryRun:
			d.note(c.Text)
		default:
			if err := w.retireConversion(ctx, d, c); err != nil {
				failures = append(failures, fmt.Errorf("the conversion %s may still run, so repeat the call: %w", c.Subject, err))
			}
		}
	}
	return errors.Join(failures...)
}

func (w *Writer) retireConversion(ctx context.Context, d *draft, c companion) error {
	version, artifact, err := w.client.lookupVersion(ctx, c.Subject)
	if err != nil {
		return err
	}
	if err := w.client.verifyConversion(ctx, version, c.Sources, d.event.Subject); err != nil {
		return err
	}
	event := &tallypb.Event{Subject: version.Event.Subject, Payload: &tallypb.Event_VersionRetired{
		VersionRetired: &tallypb.VersionRetired{ManifestRoot: artifact.ManifestRoot, Cause: d.event.GetVersionRetired().Cause},
	}}
	result, err := w.recordCompanion(ctx, d, event, func(s signer) bool { return !isAbsent(s) })
	if err != nil {
		return err
	}
	d.companions = append(d.companions, result)
	d.notef("%s is retired too (record %d), because it is a conversion of %s", event.Subject, result.Index, d.event.Subject)
	return nil
}

// verifyConversion follows verified registrations from a version to the retired one, so that a
// server cannot have an unrelated version retired. Each must name one source and no training run.
func (c *Client) verifyConversion(ctx context.Context, version Record, sources []string, retired string) error {
	mismatch := errorf(ErrMismatch, "the server names %s as a conversion of %s, which it is not; nothing was signed", version.Event.Subject, retired)
	if len(sources) == 0 || sources[len(sources)-1] != retired {
		return mismatch
	}
	for _, name := range sources {
		source, _, err := c.lookupVersion(ctx, name)
		if err != nil {
			return err
		}
		refs := slices.DeleteFunc(slices.Clone(version.Event.Refs), func(r *tallypb.Ref) bool { return r.Rel != tallypb.Rel_REL_MERGES })
		if len(refs) != 1 || !bytes.Equal(refs[0].EventHash, source.EventHash[:]) || version.Event.GetVersionRegistered().GetRun() != "" {
			return mismatch
		}
		version = source
	}
	return nil
}
