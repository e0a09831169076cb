package tally

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"tally.example/tally.git/lib/go/tallypb"
)

// An Evaluation is the result of a test suite for a version. Version, Category, Suite and either
// Tests or TestsDir are required.
type Evaluation struct {
	Version  string // MODEL/VERSION
	Category tallypb.Category
	Suite    string
	Tests    Hash   // the SHA-256 of the suite's file, or the manifest root of a registered data set
	TestsDir string // the suite's folder, whose files are compared with the training data

	// Result is "measured" by default, so that the policy's thresholds decide.
	Result   tallypb.Result
	Metrics  []Metric
	Samples  uint64   // the number of samples that were scored
	TestedOn []string // the names of registered data sets
	Tool     string   // the measuring tool and its version
	Report   []byte   // goes to the document store; no values are read from it

	// RanAgain states that the test ran again and wrote an identical Report. Without it, a report
	// that was recorded before a failure or a retraction cannot end that restriction.
	RanAgain bool

	// MeasuredModel is the model that was measured, as the report names it, such as
	// "acme/scorer-v2". Approvers see it. It is recorded unchanged, and needs feature level 5.
	MeasuredModel string

	// AllowUncompared records a pass although the server cannot read the file list of a training
	// set. The record then says that the tests may not have been compared, and approvers see that.
	AllowUncompared bool
}

// uncomparedPhrase is SIGNED_PHRASE_UNCOMPARED of lib/formats/event/signed_phrases.h.
const uncomparedPhrase = "; the tests may not have been compared with all training data"

// A Metric is a measured value. It is recorded as the shortest decimal that identifies Value.
type Metric struct {
	Name  string
	Group string // such as "language=de"; empty for the overall value
	Value float64
}

// Evaluate records the result of an evaluation. If a metric lacks the policy's spelling, the error
// matches [ErrInvalid], unless the result is a failure. A failing value whose name differs only in
// case is also recorded under the policy's name. A pass is refused in the same way if its report
// is old and needs RanAgain, if the server cannot compare its tests with the training data, or if
// it finds them in a large training set that TestedOn does not name.
func (w *Writer) Evaluate(ctx context.Context, e Evaluation, opts ...WriteOption) (Result, error) {
	if e.Category == tallypb.Category_CATEGORY_UNSPECIFIED || e.Suite == "" || e.Tests.IsZero() == (e.TestsDir == "") {
		return Result{}, errorf(ErrInvalid, "the evaluation of %s needs Category, Suite and Tests or TestsDir", e.Version)
	}
	draftedMs := w.nowMs() // the lookups can last as long as an outage
	version, artifact, err := w.client.lookupVersion(ctx, e.Version)
	if err != nil {
		return Result{}, err
	}
	var files json.RawMessage
	if e.TestsDir != "" {
		if e.Tests, files, err = listFolder(ctx, e.TestsDir); err != nil {
			return Result{}, err
		}
	}
	payload := &tallypb.EvaluationRecorded{
		Category:      e.Category,
		Suite:         e.Suite,
		SuiteDigest:   e.Tests[:],
		Result:        cmp.Or(e.Result, tallypb.Result_RESULT_MEASURED),
		ManifestRoot:  artifact.ManifestRoot,
		Tool:          e.Tool,
		Samples:       e.Samples,
		MeasuredModel: e.MeasuredModel,
	}
	if e.AllowUncompared {
		payload.MeasuredModel = cmp.Or(e.MeasuredModel, "not stated") + uncomparedPhrase
	}
	d := &draft{heedsObjection: true, ranAgain: e.RanAgain, files: files, allowsUncompared: e.AllowUncompared, event: &tallypb.Event{
		Subject:       version.Event.Subject,
		ClaimedTimeMs: draftedMs,
		Payload:       &tallypb.Event_EvaluationRecorded{EvaluationRecorded: payload},
	}}
	for _, m := range e.Metrics {
		switch {
		case !math.IsNaN(m.Value) && !math.IsInf(m.Value, 0):
			payload.Metrics = append(payload.Metrics, &tallypb.Metric{Name: m.Name, Group: m.Group, Value: decimal(m.Value)})
		case e.Result == tallypb.Result_RESULT_FAILED: // a failure must be recorded in any case
			d.notef("warning: the metric %q is %v, and is not recorded", m.Name, m.Value)
		default:
			return Result{}, errorf(ErrInvalid, "the metric %q is %v; omit it, or record the result as failed", m.Name, m.Value)
		}
	}
	if len(e.Report) > 0 {
		digest := sha256.Sum256(e.Report)
		payload.ReportDigest = digest[:]
		d.documents = []document{{content: e.Report}}
	}
	var inputs []input
	for _, name := range e.TestedOn {
		inputs = append(inputs, input{tallypb.Rel_REL_TESTED_ON, withPrefix("dataset/", name)})
	}
	if d.event.Refs, err = w.client.resolve(ctx, inputs); err != nil {
		return Result{}, err
	}
	return w.record(ctx, d, opts)
}

// decimal converts a finite number. Its at most 17 digits always fit.
func decimal(number float64) *tallypb.Decimal {
	if number == math.Trunc(number) && math.Abs(number) < 1e15 { // as the command records a count
		return &tallypb.Decimal{Value: int64(number)}
	}
	mantissa, power, _ := strings.Cut(strconv.FormatFloat(number, 'e', -1, 64), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	value, _ := strconv.ParseInt(whole+fraction, 10, 64)
	exponent, _ := strconv.Atoi(power)
	return &tallypb.Decimal{Value: value, Exponent: int32(exponent - len(fraction))}
}
