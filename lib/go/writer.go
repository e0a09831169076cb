package tally

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A Writer records events as one principal. It builds every event itself, from the caller's
// request and from verified records, and never signs a server's draft.
//
// A method succeeds only with a verified receipt of the caller's own, allowed event. A denial
// matches [ErrDenied], and has a [Result] if the ledger recorded it. After a [*PendingError], the
// event may or may not be recorded. With [DryRun], success means only that the event would be allowed.
//
// A Writer is safe for concurrent use if its key is.
type Writer struct {
	client *Client
	actor  string
	signer signer
}

// NewWriter returns a Writer for a principal, such as "alice". The key is an Ed25519 or ECDSA
// P-256 key that is enrolled for that principal. The client needs full access.
func (c *Client) NewWriter(principal string, key crypto.Signer) (*Writer, error) {
	if principal == "" {
		return nil, errorf(ErrInvalid, "the writer has no principal; give the id for which the key is enrolled")
	}
	s, err := newSigner(key)
	if err != nil {
		return nil, err
	}
	return &Writer{client: c, actor: withPrefix("principal/", principal), signer: s}, nil
}

// A Result is the verified record of a written event.
type Result struct {
	Record

	// Proof is the receipt, as the content of a .tlog-proof file.
	Proof []byte
	// Repeated reports that [Once] found the event in the log.
	Repeated bool
	// Notes are the remarks and warnings that the command would print. They are for people, and
	// are not verified. They also come with an error, once the event has been built.
	Notes []string
	// Forecast has the event's effects on other versions.
	Forecast Forecast
	// Companions are the further stops that the call has recorded: the quarantine of a revocation
	// that lacks a signature, or the retirements of conversions. They also come with an error.
	Companions []Result
}

// A WriteOption changes how one event is recorded.
type WriteOption func(*draft) error

// WithDocument adds a salted commitment of the given kind, such as "comment", to the event, and
// sends the content to the server's document store.
func WithDocument(kind string, content []byte) WriteOption {
	return func(d *draft) error {
		if kind == "" || len(content) == 0 {
			return errorf(ErrInvalid, "a document needs a kind and content")
		}
		d.documents = append(d.documents, document{kind: kind, content: content})
		return nil
	}
}

// WithCosigner has a further key sign the event, with the given meaning.
func WithCosigner(key crypto.Signer, meaning tallypb.Meaning) WriteOption {
	return func(d *draft) error {
		s, err := newSigner(key)
		s.meaning = meaning
		d.signers = append(d.signers, s)
		return err
	}
}

// BeforeSend calls save with the signed event, which is sent only if save succeeds. A program
// that stores the event can pass it to [Client.Submit] after a crash.
func BeforeSend(save func(*SignedEvent) error) WriteOption {
	return func(d *draft) error {
		d.save = save
		return nil
	}
}

// Append records an event of any type. The caller sets Subject, Payload and any references;
// "tally events describe TYPE" lists what a type needs. Append does not modify event.
//
// Append sets Schema, LedgerId, Actor and RequiredSigners, and refuses other values for them.
// EventId and ClaimedTimeMs default to new values. If the type needs an ExpectedHead, it defaults
// to the subject's latest change.
func (w *Writer) Append(ctx context.Context, event *tallypb.Event, opts ...WriteOption) (Result, error) {
	if event.GetSubject() == "" || payloadName(event) == "" {
		return Result{}, errorf(ErrInvalid, "the event needs a Subject and a Payload")
	}
	return w.record(ctx, &draft{event: proto.CloneOf(event)}, opts)
}

// A draft is the caller's request: an event that may lack its id, time and salted commitments.
type draft struct {
	event      *tallypb.Event
	documents  []document
	signers    []signer
	files      json.RawMessage // of a registered folder, as the module lists them; or nil
	configFile string          // the path of an adapter's configuration in that folder
	isStop     bool            // a typed call has built a stop
	incident   string          // the subject that the caller named for a stop, found or not

	isCompanion bool     // it belongs to another stop, and has no companions of its own
	companions  []Result // that are recorded

	heedsObjection   bool // a typed call has built an event that the command can refuse
	allowsUncompared bool // see DatasetRegistration and Evaluation
	ranAgain         bool // see Evaluation

	once      bool
	byPromote bool // Promote has built it, so Once applies
	dryRun    bool
	confirm   func(Forecast, []string) error
	save      func(*SignedEvent) error
	cosigns   *SignedEvent

	notes     []string
	forecast  Forecast
	objection objection
	warned    bool // the server was asked for warnings
}

// note adds the notes that are new.
func (d *draft) note(notes ...string) {
	for _, note := range notes {
		if note != "" && !slices.Contains(d.notes[:min(len(d.notes), maxComparedNotes)], note) {
			d.notes = append(d.notes, note)
		}
	}
}

// maxComparedNotes keeps the work linear if a server sends very many notes.
const maxComparedNotes = 1024

func (d *draft) notef(format string, args ...any) {
	d.note(fmt.Sprintf(format, args...))
}

func (w *Writer) record(ctx context.Context, d *draft, opts []WriteOption) (result Result, err error) {
	for _, opt := range opts {
		if err := opt(d); err != nil {
			return Result{}, err
		}
	}
	if d.cosigns != nil {
		result, err = w.cosign(ctx, d)
	} else {
		result, err = w.originate(ctx, d)
	}
	if result.Event != nil && !d.warned {
		w.warn(ctx, d, result.Event, result.Allowed)
	}
	d.note(result.Notes...)
	result.Notes, result.Companions = d.notes, d.companions
	if !result.Repeated {
		result.Forecast = d.forecast
	}
	if result.Event != nil {
		explainDenial(err, d.forecast)
	}
	return result, err
}

// originate records the draft with the writer as its actor.
func (w *Writer) originate(ctx context.Context, d *draft) (Result, error) {
	// The end of a version does not depend on what has overtaken it, unless the caller says so.
	endsVersion := d.event.GetVersionRevoked() != nil || d.event.GetVersionRetired() != nil
	mayRepeat := endsVersion && len(d.event.ExpectedHead) == 0 && len(d.event.EventId) == 0
	// Every attempt has this time, so that none lifts a restriction that was drafted meanwhile.
	d.event.ClaimedTimeMs = cmp.Or(d.event.ClaimedTimeMs, w.nowMs())
	if err := w.setEnvelope(ctx, d); err != nil {
		return Result{}, err
	}
	if d.once {
		return w.sendOnce(ctx, d)
	}
	waits := slices.ContainsFunc(d.signers, isAbsent)
	if d.revokes() && waits {
		w.quarantine(ctx, d, endsVersion && !mayRepeat)
	}
	result, err := w.sendAtHead(ctx, d, mayRepeat)
	isDenied := errors.Is(err, ErrDenied)
	if d.revokes() && !waits && isDenied {
		w.quarantine(ctx, d, false)
	}
	if d.retiresForHarm() && (err == nil || isDenied) {
		if failure := w.retireConversions(ctx, d); failure != nil {
			err = errors.Join(err, failure)
		}
	}
	return result, err
}

// sendAtHead sends the draft. With mayRepeat, it tries again if the subject's head has moved.
func (w *Writer) sendAtHead(ctx context.Context, d *draft, mayRepeat bool) (Result, error) {
	for race := 1; ; race++ {
		result, err := w.send(ctx, d, w.stamp(d.event))
		if !mayRepeat || !isOvertaken(err) || race == maxRaces {
			return result, err
		}
		d.notef("another event changed %s first; trying again", d.event.Subject)
		if d.event.ExpectedHead, err = w.client.head(ctx, d.event.Subject); err != nil {
			return Result{}, err
		}
	}
}

// isOvertaken reports whether an event was denied only because its subject's head has moved.
func isOvertaken(err error) bool {
	const headMismatch = 7
	var denied *Error
	return errors.As(err, &denied) && len(denied.FailedRules) == 1 && denied.FailedRules[0].ID == headMismatch
}

// setEnvelope sets the fields that are the same in every attempt.
func (w *Writer) setEnvelope(ctx context.Context, d *draft) (err error) {
	event, needs := d.event, envelopes[payloadName(d.event)]
	own := w.signer
	own.meaning = cmp.Or(needs.meaning, tallypb.Meaning_MEANING_AUTHOR)
	d.signers = append(d.signers, own)
	slices.SortFunc(d.signers, func(a, b signer) int { return bytes.Compare(a.id[:], b.id[:]) })
	var required []*tallypb.RequiredSigner
	for i, s := range d.signers {
		if i > 0 && s.id == d.signers[i-1].id {
			return errorf(ErrSigners, "the key %v would sign twice; a cosigner needs the key of another person", s.id)
		}
		required = append(required, &tallypb.RequiredSigner{KeyId: s.id[:], Meaning: s.meaning})
	}
	ledger := w.client.trust.LedgerID()
	switch {
	case event.Schema > 1:
		return errorf(ErrInvalid, "the event has schema %d, but only 1 exists", event.Schema)
	case len(event.LedgerId) > 0 && !bytes.Equal(event.LedgerId, ledger[:]):
		return errorf(ErrWrongLedger, "the event's LedgerId is not that of the trust file")
	case event.Actor != "" && event.Actor != w.actor:
		return errorf(ErrInvalid, "the event's Actor is %s, but the writer acts as %s", event.Actor, w.actor)
	case len(event.RequiredSigners) > 0 && !sameSet(event.RequiredSigners, required):
		return errorf(ErrSigners, "the event's RequiredSigners are not the writer's keys; omit them, and use WithCosigner")
	}
	event.Schema, event.LedgerId, event.Actor, event.RequiredSigners = 1, ledger[:], w.actor, required
	if needs.head && len(event.ExpectedHead) == 0 {
		event.ExpectedHead, err = w.client.head(ctx, event.Subject)
	}
	return err
}

// stamp returns a copy of the event that has a time and an id, which is a UUID of version 7.
func (w *Writer) stamp(event *tallypb.Event) *tallypb.Event {
	event = proto.CloneOf(event)
	event.ClaimedTimeMs = cmp.Or(event.ClaimedTimeMs, w.nowMs())
	if len(event.EventId) == 0 {
		var random [10]byte
		rand.Read(random[:])
		event.EventId = uuidV7(event.ClaimedTimeMs, random)
	}
	return event
}

func (w *Writer) nowMs() uint64 { return uint64(w.client.now().UnixMilli()) }

func uuidV7(timeMs uint64, rest [10]byte) []byte {
	id := append(binary.BigEndian.AppendUint64(nil, timeMs)[2:], rest[:]...)
	id[6] = id[6]&0x0f | 0x70
	id[8] = id[8]&0x3f | 0x80
	return id
}

// head returns the hash of a verified event of the subject. The ledger decides whether it is the
// latest change.
func (c *Client) head(ctx context.Context, subject string) ([]byte, error) {
	var state struct{ Index uint64 }
	if err := c.get(ctx, "/v1/subjects?name="+url.QueryEscape(subject), &state); err != nil {
		return nil, err
	}
	p, err := c.proveByMembers(ctx, state.Index)
	if err != nil {
		return nil, err
	}
	if !p.Allowed || p.Event.Subject != subject {
		return nil, errorf(ErrMismatch, "the server names record %d as the latest change of %s, which it is not; nothing was signed", state.Index, subject)
	}
	return p.EventHash[:], nil
}

// envelopes lists the payloads that the actor does not sign as author, or that need the subject's
// head. A test compares it with "tally events".
var envelopes = map[string]struct {
	meaning tallypb.Meaning
	head    bool
}{
	"breakglass_reviewed":    {tallypb.Meaning_MEANING_REVIEW, false},
	"delegation_granted":     {tallypb.Meaning_MEANING_RESPONSIBILITY, false},
	"approval_granted":       {tallypb.Meaning_MEANING_APPROVE, false},
	"approval_rejected":      {tallypb.Meaning_MEANING_APPROVE, false},
	"stage_transitioned":     {tallypb.Meaning_MEANING_EXECUTE, true},
	"alias_set":              {tallypb.Meaning_MEANING_EXECUTE, true},
	"alias_removed":          {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_started":     {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_activated":   {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_failed":      {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_rolled_back": {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_retired":     {tallypb.Meaning_MEANING_EXECUTE, true},
	"deployment_observed":    {tallypb.Meaning_MEANING_WITNESS, false},
	"oplog_anchored":         {tallypb.Meaning_MEANING_WITNESS, false},
	"version_revoked":        {tallypb.Meaning_MEANING_AUTHOR, true},
	"version_retired":        {tallypb.Meaning_MEANING_AUTHOR, true},
	"erasure_executed":       {tallypb.Meaning_MEANING_EXECUTE, false},
	"recipe_approved":        {tallypb.Meaning_MEANING_APPROVE, false},
}
