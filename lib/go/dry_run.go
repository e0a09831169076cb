package tally

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// DryRun builds and evaluates the event, but signs, stores and records nothing. The [Result] has
// only Notes and a Forecast, unless [Once] finds the event in the log. The error matches
// [ErrDenied] if the rules would deny the event.
func DryRun() WriteOption {
	return func(d *draft) error {
		d.dryRun = true
		return nil
	}
}

// Confirm calls decide with the forecast and the notes, before anything is signed or stored. If
// decide returns an error, the call ends with that error. With [Once], decide is called for each
// attempt, and not for an event that is already recorded.
//
// A stop, such as a revocation or a failed evaluation, is never questioned. If the server cannot
// tell whether the event is a stop, decide is called only for a registration, a run or a request
// for approval, and a note says so otherwise.
func Confirm(decide func(forecast Forecast, notes []string) error) WriteOption {
	return func(d *draft) error {
		d.confirm = decide
		return nil
	}
}

// stopWait limits each dry run and each search for warnings of an event that may be a stop.
var stopWait = 5 * time.Second

// A prediction is the server's response to a dry run.
type prediction struct {
	Forecast
	Verdict     string
	RemarkTexts []string `json:"remarks"`
	Stop        *bool    // nil if the dry run failed
}

func (c *Client) dryRun(ctx context.Context, event *tallypb.Event, skipEffects bool) (prediction, error) {
	var expected prediction
	encoded, err := proto.Marshal(event)
	if err == nil {
		err = c.call(ctx, http.MethodPost, "/v1/dry-runs", map[string]any{"event": encoded, "skip_effects": skipEffects}, &expected)
	}
	if err != nil {
		return prediction{}, err
	}
	expected.Allowed = expected.Verdict == "allow"
	expected.Known = expected.Allowed || expected.Verdict == "deny"
	remarks := make([]Remark, len(expected.RemarkTexts))
	copy(remarks, expected.Remarks)
	for i, text := range expected.RemarkTexts {
		remarks[i].Text = text
	}
	expected.Remarks = remarks
	return expected, nil
}

// mayBeStop is false for the events that only add to the registry, whatever their fields say.
// The server decides about all others.
func (d *draft) mayBeStop() bool {
	registers := onceTypes[payloadName(d.event)] != "" && d.event.GetEvaluationRecorded() == nil
	return !registers && d.event.GetApprovalRequested() == nil
}

// withStopWait leaves at least half of the context's time for sending the event.
func withStopWait(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := stopWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, wait)
}

// predict sets the draft's forecast, and adds its remarks to the notes.
func (w *Writer) predict(ctx context.Context, d *draft, event *tallypb.Event) (expected prediction, err error) {
	ask := func() (err error) {
		expected, err = w.client.dryRun(ctx, event, false)
		return err
	}
	switch {
	case d.dryRun:
		err = retry(ctx, ask)
	case d.mayBeStop():
		var cancel context.CancelFunc
		ctx, cancel = withStopWait(ctx)
		defer cancel()
		fallthrough
	default:
		err = ask()
	}
	d.forecast = expected.Forecast
	if expected.Allowed {
		d.note(expected.Why)
	}
	d.note(expected.RemarkTexts...)
	for _, effect := range expected.Effects.Items {
		if effect.Refused() {
			d.notef("warning: with this event, %v", effect)
		}
	}
	for _, stop := range expected.Effects.Unseen {
		d.notef("warning: %s", stop.Text)
	}
	return expected, err
}

// preview does all that precedes the signature, and returns an error unless the event goes on.
// The search for the warnings of a possible stop is left until the event is recorded.
func (w *Writer) preview(ctx context.Context, d *draft, event *tallypb.Event) error {
	expected, err := w.predict(ctx, d, event)
	if d.dryRun && err != nil || errors.Is(err, ErrLevel) && !d.isStop && !d.mayBeStop() {
		return err
	}
	if err != nil && !errors.Is(err, ErrConflict) { // the ledger reports a conflict itself
		d.notef("warning: the dry run failed, so the effects and the nodes' remarks are unknown: %v", err)
	}
	mayBeOld := d.heedsObjection && !d.ranAgain && isReportedPass(event.GetEvaluationRecorded(), expected)
	isUrgent := d.isStop || d.mayBeStop() && !mayBeOld && (expected.Stop == nil || *expected.Stop)
	isRefused := expected.Precondition || d.dryRun && expected.Verdict == "deny"
	isOutdated := isOvertaken(&Error{FailedRules: expected.FailedRules}) // and may be sent again
	// The same search compares a pass with the training data and with earlier reports.
	needsSearch := d.heedsObjection && event.GetEvaluationRecorded() != nil && d.cosigns == nil && !isUrgent && !isRefused
	if needsSearch {
		if err := retry(ctx, func() error { return w.search(ctx, d, event, false) }); err != nil {
			return fmt.Errorf("cannot compare the result with the training data and with earlier reports: %w", err)
		}
	} else if !isUrgent || isRefused && !isOutdated || d.dryRun {
		w.warn(ctx, d, event, false)
	}
	switch {
	case isRefused:
		refusal := denial("the event would be denied, and was not recorded", expected.FailedRules)
		refusal.HTTPStatus = http.StatusOK
		return refusal
	case d.lacksAuthors(), d.objection.Refusal != "" && d.heedsObjection && d.cosigns == nil && !isUrgent:
		return errObjection
	case d.confirm == nil || d.dryRun:
	case !isUrgent:
		return d.confirm(d.forecast, slices.Clone(d.notes))
	case expected.Stop == nil && !d.isStop:
		d.notef("warning: Confirm was skipped, because the server did not say whether the event is a stop")
	}
	return nil
}

// isReportedPass reports whether a result has a report, and is known to be no failure.
func isReportedPass(result *tallypb.EvaluationRecorded, expected prediction) bool {
	return len(result.GetReportDigest()) > 0 && result.Result != tallypb.Result_RESULT_FAILED &&
		result.Result != tallypb.Result_RESULT_INCONCLUSIVE &&
		(len(result.Metrics) == 0 || expected.Allowed && expected.Miss == "none")
}

// warn adds the warnings of the shared workflow to the notes. A failure is only a further note.
func (w *Writer) warn(ctx context.Context, d *draft, event *tallypb.Event, isRecorded bool) {
	if d.mayBeStop() && !d.dryRun {
		var cancel context.CancelFunc
		ctx, cancel = withStopWait(ctx)
		defer cancel()
	}
	if err := w.search(ctx, d, event, isRecorded); err != nil {
		d.notef("warning: the search for warnings failed, so the command may give more: %v", err)
	}
}

// search asks the server for those warnings, and for its objection.
func (w *Writer) search(ctx context.Context, d *draft, event *tallypb.Event, isRecorded bool) error {
	d.warned = true
	request := struct {
		Event    []byte          `json:"event"`
		Files    json.RawMessage `json:"files,omitempty"`
		Config   string          `json:"config_file,omitempty"`
		Recorded bool            `json:"recorded"`
		RanAgain bool            `json:"ran_again,omitempty"`
	}{Files: d.files, Config: d.configFile, Recorded: isRecorded, RanAgain: d.ranAgain}
	if len(d.files) > maxAttachedSize {
		request.Files = nil
		d.notef("the list of files is too long to send, so the search for inputs uses only the event's digests")
		if event.GetEvaluationRecorded() != nil && !d.allowsUncompared {
			d.objection.Refusal = "the tests have too many files for the server to compare; " +
				"register them as a data set and give its root in Tests, or use 'tally evaluate'"
		}
	}
	var response struct {
		objection
		Warnings []string
	}
	var err error
	if request.Event, err = proto.Marshal(event); err == nil {
		err = w.client.call(ctx, http.MethodPost, "/v1/dry-runs/warnings", request, &response)
	}
	if err != nil {
		return err
	}
	d.note(response.Warnings...)
	if response.Refusal != "" || len(response.Authors) > 0 {
		d.objection = response.objection
	}
	return nil
}

// explainDenial adds the dry run's reasons to the error of a recorded denial, because a receipt
// has only the numbers of a policy's rules.
func explainDenial(err error, forecast Forecast) {
	var denied *Error
	if errors.As(err, &denied) && denied.Code == ErrDenied && len(forecast.FailedRules) > 0 {
		denied.Detail += "; " + denial("the unverified dry run said", forecast.FailedRules).Detail
	}
}
