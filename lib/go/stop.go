package tally

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

// A Revocation forbids the use of a version's weights. Version and Cause are required.
type Revocation struct {
	Version  string // MODEL/VERSION
	Cause    tallypb.EndCause
	Incident string // the id of a related incident; an unknown one gives only a note
	Comment  string // goes to the document store
}

// Revoke records a revocation, as "tally revoke" does. Two people must sign it; see
// [WithCosigner] and [AwaitCosigner]. While the second signature is missing, the call records a
// quarantine if the writer may; the [Result] that comes with the error says so.
func (w *Writer) Revoke(ctx context.Context, r Revocation, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, versionSubject, r.Version, r.Cause != 0, r.Comment)
	if err != nil {
		return Result{}, err
	}
	incident := w.findIncident(ctx, d, r.Incident).Event.GetSubject()
	d.event.Payload = &tallypb.Event_VersionRevoked{
		VersionRevoked: &tallypb.VersionRevoked{ManifestRoot: root, Cause: r.Cause, Incident: incident},
	}
	return w.record(ctx, d, opts)
}

// A Quarantine stops a version's weights until they are released. Version and Cause are required.
type Quarantine struct {
	Version  string // MODEL/VERSION
	Cause    tallypb.QuarantineCause
	Incident string // the id of a related incident; an unknown one gives only a note
	Comment  string // goes to the document store
}

// Quarantine records a quarantine, as "tally quarantine" does.
func (w *Writer) Quarantine(ctx context.Context, q Quarantine, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, versionSubject, q.Version, q.Cause != 0, q.Comment)
	if err != nil {
		return Result{}, err
	}
	incident := w.findIncident(ctx, d, q.Incident).Event.GetSubject()
	d.event.Payload = &tallypb.Event_VersionQuarantined{
		VersionQuarantined: &tallypb.VersionQuarantined{ManifestRoot: root, Cause: q.Cause, Incident: incident},
	}
	return w.record(ctx, d, opts)
}

// A Retirement ends the use of a version permanently. Version and Cause are required.
type Retirement struct {
	Version string // MODEL/VERSION
	Cause   tallypb.EndCause
	Comment string // goes to the document store
}

// Retire records a retirement, as "tally retire" does. For any cause but replacement and age, it
// also retires the version's declared conversions. Repeat the call if one of these fails.
func (w *Writer) Retire(ctx context.Context, r Retirement, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, versionSubject, r.Version, r.Cause != 0, r.Comment)
	if err != nil {
		return Result{}, err
	}
	d.event.Payload = &tallypb.Event_VersionRetired{VersionRetired: &tallypb.VersionRetired{ManifestRoot: root, Cause: r.Cause}}
	return w.record(ctx, d, opts)
}

// An ApprovalWithdrawal ends a version's approval in one environment. Version and Environment are
// required.
type ApprovalWithdrawal struct {
	Version     string // MODEL/VERSION
	Environment string
	Comment     string // goes to the document store
}

// WithdrawApproval withdraws the version's latest promotion in the environment, as
// "tally withdraw --approval" does. The error matches [ErrNotFound] if there is none.
func (w *Writer) WithdrawApproval(ctx context.Context, a ApprovalWithdrawal, opts ...WriteOption) (Result, error) {
	subject, environment, err := versionAndEnvironment(a.Version, a.Environment)
	if err != nil {
		return Result{}, err
	}
	promotion, err := w.client.latestPromotion(ctx, subject, environment)
	if err != nil {
		return Result{}, err
	}
	if promotion.Event == nil {
		return Result{}, errorf(ErrNotFound, "%s is not approved for %s, so there is no approval to withdraw", subject, environment)
	}
	d := commented(subject, a.Comment)
	d.isStop = true
	d.event.Payload = &tallypb.Event_ApprovalWithdrawn{ApprovalWithdrawn: &tallypb.ApprovalWithdrawn{Withdrawn: promotion.EventHash[:]}}
	return w.record(ctx, d, opts)
}

// A BaseRevocation forbids a base model and all that is built on it. Base is required.
type BaseRevocation struct {
	Base     string
	Advisory []byte // goes to the document store, and the event has its SHA-256
	Comment  string // goes to the document store
}

// RevokeBase revokes a base model, as "tally base status --status=revoked" does. From feature
// level 9 on, it records a quarantine as [Writer.Revoke] does.
func (w *Writer) RevokeBase(ctx context.Context, r BaseRevocation, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, baseSubject, r.Base, true, r.Comment)
	if err != nil {
		return Result{}, err
	}
	payload := &tallypb.BaseModelStatus{Status: tallypb.BaseStatus_BASE_STATUS_REVOKED, ManifestRoot: root}
	if len(r.Advisory) > 0 {
		digest := sha256.Sum256(r.Advisory)
		payload.AdvisoryDigest = digest[:]
		d.documents = append(d.documents, document{content: r.Advisory})
	}
	d.event.Payload = &tallypb.Event_BaseModelStatus{BaseModelStatus: payload}
	return w.record(ctx, d, opts)
}

// A BaseQuarantine stops a base model, and all that is built on it, until it is released. Base and
// Cause are required.
type BaseQuarantine struct {
	Base     string
	Cause    tallypb.QuarantineCause
	Incident string // the id of a related incident; an unknown one gives only a note
	Comment  string // goes to the document store
}

// QuarantineBase records a quarantine, as "tally quarantine base/NAME" does. It needs feature level 9.
func (w *Writer) QuarantineBase(ctx context.Context, q BaseQuarantine, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, baseSubject, q.Base, q.Cause != 0, q.Comment)
	if err != nil {
		return Result{}, err
	}
	w.causeByIncident(ctx, d, q.Incident)
	d.event.Payload = &tallypb.Event_BaseModelStatus{BaseModelStatus: &tallypb.BaseModelStatus{
		Status: tallypb.BaseStatus_BASE_STATUS_QUARANTINED, ManifestRoot: root, Cause: q.Cause,
	}}
	return w.record(ctx, d, opts)
}

// A DatasetQuarantine stops a data set until it is released. Dataset and Cause are required.
type DatasetQuarantine struct {
	Dataset  string
	Cause    tallypb.QuarantineCause
	Incident string // the id of a related incident; an unknown one gives only a note
	Comment  string // goes to the document store
}

// QuarantineDataset records a quarantine, as "tally dataset quarantine" does.
func (w *Writer) QuarantineDataset(ctx context.Context, q DatasetQuarantine, opts ...WriteOption) (Result, error) {
	d, root, err := w.beginStop(ctx, datasetSubject, q.Dataset, q.Cause != 0, q.Comment)
	if err != nil {
		return Result{}, err
	}
	w.causeByIncident(ctx, d, q.Incident)
	d.event.Payload = &tallypb.Event_DatasetQuarantined{DatasetQuarantined: &tallypb.DatasetQuarantined{ManifestRoot: root, Cause: q.Cause}}
	return w.record(ctx, d, opts)
}

// A DatasetWithdrawal says that people withdrew consent to the use of their data. Dataset and
// Scope are required.
type DatasetWithdrawal struct {
	Dataset   string
	Scope     tallypb.ConsentScope
	Records   uint64    // the number of affected data records, if it is known
	Effective time.Time // the zero value means now
}

// WithdrawDataset records a withdrawal, as "tally dataset withdraw" does. Artifacts that have
// already served may run until the policy's grace period ends.
func (w *Writer) WithdrawDataset(ctx context.Context, r DatasetWithdrawal, opts ...WriteOption) (Result, error) {
	if r.Scope == tallypb.ConsentScope_CONSENT_SCOPE_UNSPECIFIED {
		return Result{}, errorf(ErrInvalid, "the withdrawal of %s needs Scope", r.Dataset)
	}
	d, root, err := w.beginStop(ctx, datasetSubject, r.Dataset, true, "")
	if err != nil {
		return Result{}, err
	}
	d.event.ClaimedTimeMs = w.nowMs()
	payload := &tallypb.DatasetConsentWithdrawn{ManifestRoot: root, Scope: r.Scope, RecordsCount: r.Records, EffectiveMs: d.event.ClaimedTimeMs}
	if !r.Effective.IsZero() {
		payload.EffectiveMs = uint64(max(r.Effective.UnixMilli(), 1))
	}
	d.event.Payload = &tallypb.Event_DatasetConsentWithdrawn{DatasetConsentWithdrawn: payload}
	return w.record(ctx, d, opts)
}

// beginStop returns a draft without a payload, and the subject's manifest root. It needs neither
// outside witnesses nor a draft of the server.
func (w *Writer) beginStop(ctx context.Context, expand func(string) (string, error), name string, hasCause bool, comment string) (*draft, []byte, error) {
	subject, err := expand(name)
	if err != nil {
		return nil, nil, err
	}
	if !hasCause {
		return nil, nil, errorf(ErrInvalid, "the stop of %s needs Cause", subject)
	}
	_, root, err := w.client.lookupRoot(ctx, subject)
	d := commented(subject, comment)
	d.isStop = true
	return d, root, err
}

// commented returns a draft without a payload.
func commented(subject, comment string) *draft {
	d := &draft{event: &tallypb.Event{Subject: subject}}
	if strings.TrimSpace(comment) != "" {
		d.documents = []document{{kind: "comment", content: []byte(comment)}}
	}
	return d
}

// causeByIncident refers to the incident, for a payload that has no field for it.
func (w *Writer) causeByIncident(ctx context.Context, d *draft, id string) {
	if incident := w.findIncident(ctx, d, id); incident.Event != nil {
		d.event.Refs = []*tallypb.Ref{{Rel: tallypb.Rel_REL_CAUSED_BY, EventHash: incident.EventHash[:]}}
	}
}

// findIncident returns the record that opened an incident. A stop must not fail because of its
// incident, so any failure gives a note and a zero record.
func (w *Writer) findIncident(ctx context.Context, d *draft, id string) Record {
	if id == "" {
		return Record{}
	}
	d.incident = withPrefix("incident/", strings.ToLower(id))
	ctx, cancel := withStopWait(ctx)
	defer cancel()
	why := "no incident has this id"
	for p, err := range w.client.search(ctx, d.incident, "incident.opened", func(Record) bool { return true }) {
		if err == nil {
			return p.Record
		}
		why = "the incident could not be read"
	}
	d.notef("warning: incident %.200q: %s, so this call names no incident", id, why)
	return Record{}
}
