package tally

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// Once makes sure that the event is recorded. If the same principal has already recorded it,
// apart from its id, time, keys and salts, the call returns that record. Replicas can make the
// call at the same time, and need no state to repeat it after a restart.
//
// Once applies to evaluations, to the start and completion of a run, and to the registration of a
// version, base, data set, code or model. [Writer.RequestApproval], [Writer.Approve] and
// [Writer.Promote] also take it. If the subject was recorded with other files, inputs or values, or
// by another principal, or was retracted, the error matches [ErrConflict].
//
// An evaluation that counts as a failure is recorded again, because the earlier failure may have
// been cleared. If other metrics of the suite that are no failure have followed the same metrics,
// the error matches [ErrConflict], because they may have replaced the miss of a relative limit.
// If the same result or promotion was denied as late, the error matches [ErrDenied].
func Once() WriteOption {
	return func(d *draft) error {
		d.once = true
		return nil
	}
}

// onceTypes maps the payloads that Once applies to to their event types.
var onceTypes = map[string]string{
	"base_model_registered": "base_model.registered",
	"code_registered":       "code.registered",
	"dataset_registered":    "dataset.registered",
	"evaluation_recorded":   "evaluation.recorded",
	"model_created":         "model.created",
	"run_completed":         "run.completed",
	"run_started":           "run.started",
	"version_registered":    "version.registered",
}

const (
	maxRaces     = 16
	maxSharedIDs = 1 << 24
)

// sendOnce relies on concurrent attempts deriving the same event id. The ledger records one of
// them, and refuses the others without a record. Those then find the recorded event.
func (w *Writer) sendOnce(ctx context.Context, d *draft) (Result, error) {
	switch {
	case d.byPromote:
		return w.sendPromotionOnce(ctx, d)
	case onceTypes[payloadName(d.event)] == "":
		return Result{}, errorf(ErrInvalid, "the option Once does not apply to %s; omit it", payloadName(d.event))
	case len(d.event.EventId) > 0 || len(d.event.Commitments) > 0 || !d.isReproducible():
		return Result{}, errorf(ErrInvalid, "the option Once cannot be combined with an EventId, Commitments or WithDocument")
	case d.event.GetEvaluationRecorded().GetResult() == tallypb.Result_RESULT_FAILED:
		return w.send(ctx, d, w.stamp(d.event))
	}
	for race := 1; ; race++ {
		// The id is chosen first, so an attempt that the search misses has taken that id.
		event, expected, err := w.stampShared(ctx, d.event)
		if len(d.event.GetEvaluationRecorded().GetMetrics()) > 0 {
			if err != nil || expected.Verdict == "unknown" {
				return w.sendUnpredicted(ctx, d)
			}
			if expected.Miss == missFailure {
				return w.send(ctx, d, w.stamp(d.event))
			}
		}
		if err != nil {
			return Result{}, err
		}
		if result, err := w.client.findSame(ctx, d.event); result.Repeated || err != nil {
			if err == nil {
				err = w.checkNotReplaced(ctx, result.Record, d.event.RequiredSigners)
			}
			if err != nil {
				return Result{}, err
			}
			return result, nil
		}
		if err := w.client.checkNotLate(ctx, d.event); err != nil {
			return Result{}, err
		}
		result, err := w.send(ctx, d, event)
		if errors.Is(err, ErrDenied) { // perhaps because of an attempt without the shared id
			if found, err := w.client.findSame(ctx, d.event); found.Repeated || errors.Is(err, ErrConflict) {
				return found, err
			}
		}
		if httpStatus(err) != http.StatusConflict || race == maxRaces {
			return result, err
		}
	}
}

// checkNotReplaced fails if a newer result may have replaced a miss that is no failure. The module
// does not read the policy, so it cannot tell which of two results is better.
func (w *Writer) checkNotReplaced(ctx context.Context, same Record, signers []*tallypb.RequiredSigner) error {
	result := same.Event.GetEvaluationRecorded()
	if len(result.GetMetrics()) == 0 {
		return nil
	}
	follows := func(r Record) bool {
		other := r.Event.GetEvaluationRecorded()
		return r.Index > same.Index && other.Category == result.Category && other.Suite == result.Suite &&
			len(other.Metrics) > 0
	}
	newest := same
	for p, err := range w.client.search(ctx, same.Event.Subject, "evaluation.recorded", follows) {
		if err != nil {
			return err
		}
		newest = p.Record
	}
	newer := newest.Event.GetEvaluationRecorded()
	if sameSet(newer.Metrics, result.Metrics) || newer.Result == tallypb.Result_RESULT_FAILED {
		return nil
	}
	probe := proto.CloneOf(same.Event)
	probe.EventId, probe.ClaimedTimeMs, probe.RequiredSigners = nil, 0, signers
	probe.Payload = newest.Event.Payload
	if expected, err := w.client.dryRun(ctx, w.stamp(probe), true); err == nil && expected.Miss == missFailure {
		return nil
	}
	return errorf(ErrConflict, "record %d has the same result, but record %d has a newer result of the suite; "+
		"if you ran the test again, omit Once", same.Index, newest.Index)
}

// sendUnpredicted records metrics for which the dry run failed, because they may be a stop. If
// they are in the log, neither choice is safe: a failure may have been cleared, and a second
// record of a pass could clear a later failure.
func (w *Writer) sendUnpredicted(ctx context.Context, d *draft) (Result, error) {
	found, err := w.client.findSame(ctx, d.event)
	if err != nil {
		return Result{}, err
	}
	if found.Repeated {
		return Result{}, errorf(ErrIO, "record %d has the same result, but the server cannot tell whether it is a failure; "+
			"try again, or omit Once if you ran the test again", found.Index)
	}
	if err := w.client.checkNotLate(ctx, d.event); err != nil {
		return Result{}, err
	}
	return w.send(ctx, d, w.stamp(d.event))
}

// checkNotLate fails if the ledger has denied the same result or promotion as late. With a new time,
// it would lift the restriction.
func (c *Client) checkNotLate(ctx context.Context, wanted *tallypb.Event) error {
	const lateEvent = 166
	eventType, noun, remedy := "evaluation.recorded", "result", "if you ran the test again"
	if wanted.GetStageTransitioned() != nil {
		eventType, noun, remedy = "stage.transitioned", "promotion", "to approve the version"
	} else if wanted.GetEvaluationRecorded() == nil {
		return nil
	}
	isSameAndLate := func(r Record) bool {
		return r.Event.Actor == wanted.Actor && r.Event.Payload != nil &&
			slices.Contains(r.Raw.GetEvent().GetDecision().GetFailedRules(), lateEvent) &&
			difference(r.Event, withDerived(wanted, r.Event)) == ""
	}
	for p, err := range c.searchAttempts(ctx, wanted.Subject, eventType, isSameAndLate) {
		if err != nil {
			return err
		}
		return errorf(ErrDenied, "record %d has the same %s, which was denied as late; %s, omit Once", p.Index, noun, remedy)
	}
	return nil
}

// stampShared returns a copy of the event with the first unused shared id, and its dry run.
// Denials have used the ids in order, so an exponential search finds that id.
func (w *Writer) stampShared(ctx context.Context, wanted *tallypb.Event) (unused *tallypb.Event, expected prediction, err error) {
	for low, high := 0, maxSharedIDs; low < high; {
		n := min(2*low, (low+high)/2)
		event := w.stamp(wanted)
		event.EventId = sharedID(wanted, n)
		var probe prediction
		err = retry(ctx, func() (err error) {
			probe, err = w.client.dryRun(ctx, event, true)
			return err
		})
		switch {
		case err == nil:
			high, unused, expected = n, event, probe
		case errors.Is(err, ErrConflict):
			low = n + 1
		default:
			return nil, prediction{}, err
		}
	}
	if unused == nil {
		return nil, prediction{}, err
	}
	return unused, expected, nil
}

// sharedID returns the n-th id of the attempts that exclude each other. It is the id that
// lib/client/workflow/once.c derives.
func sharedID(event *tallypb.Event, n int) []byte {
	text := fmt.Appendf(nil, "tally once %d %s %s", n, onceTypes[payloadName(event)], event.Subject)
	if e := event.GetStageTransitioned(); e != nil {
		text = fmt.Appendf(nil, "tally once %d stage.transitioned %s %s", n, event.Subject, e.Environment)
	}
	if e := event.GetEvaluationRecorded(); e != nil {
		text = fmt.Appendf(text, " %d %d %d", e.Category, e.Result, evaluationTerm(event.Actor, e))
	}
	hash := leafHash(text)
	return uuidV7(0, [10]byte(hash[:]))
}

// evaluationTerm is term_of_evaluation() of lib/formats/event/event_terms.c.
func evaluationTerm(actor string, e *tallypb.EvaluationRecorded) uint32 {
	var tests, report Hash
	copy(tests[:], e.SuiteDigest)
	copy(report[:], e.ReportDigest)
	parts := map[Hash]bool{taggedHash(e.Suite, tests[:], report[:]): true, taggedHash(actor): true}
	for _, m := range e.Metrics {
		parts[taggedHash(m.GetName(), binary.BigEndian.AppendUint64(nil, uint64(m.GetValue().GetValue())))] = true
	}
	var term uint32
	for part := range parts {
		term ^= binary.BigEndian.Uint32(part[:])
	}
	return term
}

// findSame returns the record of the wanted event with Repeated set, or else a zero Result.
func (c *Client) findSame(ctx context.Context, wanted *tallypb.Event) (Result, error) {
	unique := wanted.GetEvaluationRecorded() == nil
	decides := func(r Record) bool { return unique || difference(r.Event, withDerived(wanted, r.Event)) == "" }
	for p, err := range c.search(ctx, wanted.Subject, onceTypes[payloadName(wanted)], decides) {
		if err != nil {
			return Result{}, err
		}
		if other := difference(p.Event, withDerived(wanted, p.Event)); other != "" {
			return Result{}, errorf(ErrConflict, "%s conflicts with record %d, which has %s; use a new name", wanted.Subject, p.Index, other)
		}
		if unique {
			if err := c.checkNotRetracted(ctx, wanted.Subject); err != nil {
				return Result{}, err
			}
		}
		if p, err = c.awaitWitnesses(ctx, p); err != nil {
			return Result{}, err
		}
		result := Result{Record: p.Record, Proof: p.proof, Repeated: true}
		if lacksPickle(p.Event, wanted) {
			result.Notes = []string{fmt.Sprintf("warning: the existing registration of %s does not say that a file "+
				"can run code (pickle); tell its approvers", wanted.Subject)}
		}
		return result, nil
	}
	return Result{}, nil
}

// withDerived returns the wanted event with the recorded values of what other clients derive
// differently, as ignore_derived() of lib/formats/event/event_same.c does. Earlier releases miss
// some pickles in the same files, and the command names test data if its user does not.
func withDerived(wanted, recorded *tallypb.Event) *tallypb.Event {
	namesTestData := func(ref *tallypb.Ref) bool { return ref.GetRel() == tallypb.Rel_REL_TESTED_ON }
	wanted = proto.CloneOf(wanted)
	if lacksPickle(recorded, wanted) {
		wanted.GetVersionRegistered().Pickle = false
	}
	// Further authors in the record are no difference, but a missing one is.
	if v, had := wanted.GetVersionRegistered(), recorded.GetVersionRegistered().GetAuthors(); v != nil && includes(had, v.Authors) {
		v.Authors = had
	}
	if r, had := wanted.GetRunStarted(), recorded.GetRunStarted().GetAuthors(); r != nil && includes(had, r.Authors) {
		r.Authors = had
	}
	if wanted.GetEvaluationRecorded() != nil && !slices.ContainsFunc(wanted.Refs, namesTestData) {
		for _, ref := range recorded.Refs {
			if namesTestData(ref) {
				wanted.Refs = append(wanted.Refs, ref)
			}
		}
	}
	return wanted
}

func includes(all, some []string) bool {
	return !slices.ContainsFunc(some, func(item string) bool { return !slices.Contains(all, item) })
}

func lacksPickle(recorded, wanted *tallypb.Event) bool {
	return wanted.GetVersionRegistered().GetPickle() && !recorded.GetVersionRegistered().GetPickle()
}

func (c *Client) checkNotRetracted(ctx context.Context, subject string) error {
	retracts := func(r Record) bool { return r.Event.GetCorrectionRecorded().GetRetracts() }
	for p, err := range c.search(ctx, subject, "correction.recorded", retracts) {
		if err != nil {
			return err
		}
		return errorf(ErrConflict, "the registration of %s was retracted in record %d; use a new name", subject, p.Index)
	}
	return nil
}

// difference says how two events differ, or returns "" if they make the same statement. A
// manifest root determines an artifact's other fields and its documents.
func difference(recorded, wanted *tallypb.Event) string {
	sameFiles := func(a, b *tallypb.Artifact) bool {
		return a.GetRole() == b.GetRole() && bytes.Equal(a.GetManifestRoot(), b.GetManifestRoot())
	}
	switch {
	case !slices.EqualFunc(recorded.Artifacts, wanted.Artifacts, sameFiles):
		return "other files"
	case !sameSet(recorded.Refs, wanted.Refs):
		return "other inputs"
	case recorded.Actor != wanted.Actor:
		return "another actor"
	case !sameSet(recorded.GetEvaluationRecorded().GetMetrics(), wanted.GetEvaluationRecorded().GetMetrics()),
		!sameSet(recorded.GetRunCompleted().GetMetrics(), wanted.GetRunCompleted().GetMetrics()),
		!proto.Equal(remainder(recorded), remainder(wanted)):
		return otherValue(recorded, wanted)
	}
	return ""
}

// otherValue names the first field in which the payloads of two unequal events differ.
func otherValue(recorded, wanted *tallypb.Event) string {
	a, b := remainder(recorded).ProtoReflect(), remainder(wanted).ProtoReflect()
	if payload := b.WhichOneof(b.Descriptor().Oneofs().ByName("payload")); payload != nil {
		a, b = a.Get(payload).Message(), b.Get(payload).Message()
		fields := b.Descriptor().Fields()
		for i := range fields.Len() {
			if field := fields.Get(i); !a.Get(field).Equal(b.Get(field)) {
				return fmt.Sprintf("another value of '%s'", field.Name())
			}
		}
	}
	return "other values"
}

// remainder returns the event without the fields that vary between attempts, and without those
// that difference compares itself. Unknown fields remain.
func remainder(event *tallypb.Event) *tallypb.Event {
	e := proto.CloneOf(event)
	e.EventId, e.ClaimedTimeMs, e.RequiredSigners, e.ExpectedHead, e.Commitments = nil, 0, nil, nil, nil
	e.Artifacts, e.Refs = nil, nil
	if payload := e.GetEvaluationRecorded(); payload != nil {
		payload.Metrics = nil
	}
	if payload := e.GetRunCompleted(); payload != nil {
		payload.Metrics = nil
	}
	return e
}

func sameSet[M proto.Message](a, b []M) bool {
	absentFrom := func(list []M) func(M) bool {
		return func(m M) bool { return !slices.ContainsFunc(list, func(n M) bool { return proto.Equal(m, n) }) }
	}
	return !slices.ContainsFunc(a, absentFrom(b)) && !slices.ContainsFunc(b, absentFrom(a))
}
