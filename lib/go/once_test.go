package tally

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

func TestOnce(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	race := func(record func(*Writer) (Result, error)) Result {
		var results [8]Result
		var group sync.WaitGroup
		for i := range results {
			group.Go(func() {
				var err error
				results[i], err = record(f.writer("alice"))
				wantError(t, err, nil)
			})
		}
		group.Wait()
		restarted := need(record(f.writer("alice")))
		for _, result := range results {
			if !restarted.Repeated || need(f.client.trust.VerifyReceipt(ctx, result.Proof)).EventHash != restarted.EventHash {
				t.Errorf("got the records %d and %d", result.Index, restarted.Index)
			}
		}
		return restarted
	}
	version := race(func(w *Writer) (Result, error) { return w.Register(ctx, f.adapter("scorer/1"), Once()) })
	result := race(func(w *Writer) (Result, error) { return w.Evaluate(ctx, newEvaluation("scorer/1"), Once()) })
	f.wantRecords(t, "model/scorer/version/1", 2)

	t.Run("every other field is compared", func(t *testing.T) {
		ignored := regexp.MustCompile(`^(event_id|claimed_time_ms|required_signers|expected_head|commitments|artifacts\.(size|file_count|media_type|aliases|unknown))\b`)
		for _, event := range []*tallypb.Event{version.Event, result.Event} {
			for path, variant := range variants(event) {
				if got := difference(variant, event); (got == "") != ignored.MatchString(path) {
					t.Errorf("%s: the difference is %q", path, got)
				}
			}
		}
	})

	t.Run("a conflict names the value", func(t *testing.T) {
		other := proto.CloneOf(version.Event)
		other.GetVersionRegistered().Pickle = true
		for _, got := range []string{difference(other, version.Event), difference(version.Event, other)} {
			if got != "another value of 'pickle'" {
				t.Errorf("the difference is %q", got)
			}
		}
	})

	t.Run("the command's event", func(t *testing.T) {
		f.Run(t, "register", "scorer/2", "--base=tiny-llama", "--once", "adapter")
		found := need(f.alice.Register(ctx, f.adapter("scorer/2"), Once()))
		if !found.Repeated || !slices.Equal(found.Event.EventId, sharedID(found.Event, 0)) {
			t.Errorf("repeated: %v, id: %x", found.Repeated, found.Event.EventId)
		}
	})

	t.Run("the command's evaluation", func(t *testing.T) {
		f.Run(t, "evaluate", "--version=scorer/2", "--category=quality", "--suite=smoke", "--tests=policy.yaml",
			"--result=measured", "--metrics=loss=-12.5,acc=0.93,rows=1200,errors=0", "--once")
		e := newEvaluation("scorer/2")
		e.Tests, e.Report = sha256.Sum256(need(os.ReadFile(f.Path("policy.yaml")))), nil
		e.Metrics = []Metric{{"acc", "", 0.93}, {"loss", "", -12.5}, {"rows", "", 1200}, {"errors", "", 0}}
		found := need(f.alice.Evaluate(ctx, e, Once()))
		if !found.Repeated || !slices.Equal(found.Event.EventId, sharedID(found.Event, 0)) {
			t.Errorf("repeated: %v, id: %x", found.Repeated, found.Event.EventId)
		}
	})

	t.Run("the measured model", func(t *testing.T) {
		f.Run(t, "evaluate", "--version=scorer/2", "--category=quality", "--suite=named", "--tests=policy.yaml",
			"--result=passed", "--measured-model=acme/scorer-v2", "--once")
		e := newEvaluation("scorer/2")
		e.Suite, e.Result, e.Tests = "named", tallypb.Result_RESULT_PASSED, sha256.Sum256(need(os.ReadFile(f.Path("policy.yaml"))))
		e.Report, e.Metrics, e.MeasuredModel = nil, nil, "acme/scorer-v2"
		if !need(f.alice.Evaluate(ctx, e, Once())).Repeated {
			t.Error("the command's result was recorded again")
		}
		e.MeasuredModel = "acme/scorer-v3"
		other := need(f.alice.Evaluate(ctx, e, Once()))
		if got := other.Event.GetEvaluationRecorded().GetMeasuredModel(); other.Repeated || got != e.MeasuredModel {
			t.Errorf("repeated: %v, measured model: %q", other.Repeated, got)
		}
		if need(f.alice.Evaluate(ctx, e, Once())).Index != other.Index {
			t.Error("the second result was recorded again")
		}
	})

	t.Run("an evaluation whose test data the command has named", func(t *testing.T) {
		wantError(t, os.Mkdir(f.Path("held"), 0o700), nil)
		wantError(t, os.WriteFile(f.Path("held/rows.csv"), []byte("held"), 0o600), nil)
		f.Run(t, "dataset", "register", "--dataset=held", "held")
		f.Run(t, "evaluate", "--version=scorer/2", "--category=quality", "--suite=held", "--tests=held/rows.csv",
			"--result=passed", "--once")
		e := newEvaluation("scorer/2")
		e.Suite, e.Result, e.Tests = "held", tallypb.Result_RESULT_PASSED, sha256.Sum256([]byte("held"))
		e.Report, e.Metrics = nil, nil
		if !need(f.alice.Evaluate(ctx, e, Once())).Repeated {
			t.Error("the pass was recorded again, and could clear a later failure")
		}
	})

	t.Run("a registration without the flag pickle", func(t *testing.T) {
		wanted := proto.CloneOf(version.Event)
		wanted.GetVersionRegistered().Pickle = true
		found := need(f.client.findSame(ctx, wanted))
		if !found.Repeated || !strings.Contains(strings.Join(found.Notes, ""), "pickle") {
			t.Errorf("repeated: %v, notes: %q", found.Repeated, found.Notes)
		}
	})

	t.Run("metrics without a dry run", func(t *testing.T) {
		for suite, status := range map[string]int{"refused": http.StatusInternalServerError, "unknown": http.StatusOK} {
			f.alter(t, "/v1/dry-runs", func(response *httptest.ResponseRecorder) {
				response.Code = status
				response.Body.Reset()
				response.Body.WriteString(`{"verdict": "unknown", "miss": "unknown"}`)
			})
			e := newEvaluation("scorer/2")
			e.Suite = suite
			_, err := f.alice.Evaluate(ctx, e, Once())
			wantError(t, err, nil)
			_, err = f.alice.Evaluate(ctx, e, Once()) // it may be a failure that was cleared
			wantError(t, err, ErrIO)
		}
	})

	t.Run("metrics that others have replaced", func(t *testing.T) {
		worse, better := newEvaluation("scorer/2"), newEvaluation("scorer/2")
		worse.Suite, worse.Metrics = "relative", []Metric{{"f1", "", 0.8}}
		better.Suite, better.Metrics = "relative", []Metric{{"f1", "", 0.9}}
		need(f.alice.Evaluate(ctx, worse, Once()))
		need(f.alice.Evaluate(ctx, better, Once()))
		_, err := f.alice.Evaluate(ctx, worse, Once())
		wantError(t, err, ErrConflict)
		need(f.alice.Evaluate(ctx, worse))
		if !need(f.alice.Evaluate(ctx, worse, Once())).Repeated {
			t.Error("the newest result was recorded again")
		}
	})

	t.Run("a withdrawn approval", func(t *testing.T) {
		f.Run(t, "environment", "register", "--environment=trial", "--kind=staging", "--with=bob")
		promotion := Promotion{Version: "scorer/2", Environment: "trial"}
		need(f.writer("carol").Promote(ctx, promotion, Once()))
		f.Run(t, "withdraw", "scorer/2", "--key=bob", "--with=carol", "--environment=trial", "--approval")
		_, err := f.writer("carol").Promote(ctx, promotion, Once())
		wantError(t, err, ErrDenied)
	})

	t.Run("after denials", func(t *testing.T) {
		for range 3 {
			_, err := f.writer("carol").Append(ctx, newModel("late"), Once())
			wantError(t, err, ErrDenied)
		}
		f.Run(t, "role", "grant", "--principal=carol", "--role=author", "--with=bob")
		need(f.writer("carol").Append(ctx, newModel("late"), Once()))
	})

	t.Run("a failure is recorded again", func(t *testing.T) {
		failure := newEvaluation("assistant/1")
		failure.Result = tallypb.Result_RESULT_FAILED
		if first := need(f.alice.Evaluate(ctx, failure, Once())); need(f.alice.Evaluate(ctx, failure, Once())).Index == first.Index {
			t.Error("the second failure was not recorded")
		}
	})

	t.Run("conflicts", func(t *testing.T) {
		conflicts := func(w *Writer, r Registration) {
			t.Helper()
			_, err := w.Register(ctx, r, Once())
			wantError(t, err, ErrConflict)
		}
		conflicts(f.writer("bob"), f.adapter("scorer/1"))
		merge := f.adapter("scorer/1")
		merge.Merges = []string{"assistant/1"}
		conflicts(f.alice, merge)
		f.Run(t, "retract", "--subject=model/scorer/version/2", "--file=policy.yaml", "--key=bob", "--with=carol")
		conflicts(f.alice, f.adapter("scorer/2"))
		wantError(t, os.WriteFile(f.Path("adapter", "notes.txt"), []byte("new"), 0o600), nil)
		conflicts(f.alice, f.adapter("scorer/1"))
		f.wantRecords(t, "model/scorer/version/1", 2)
	})
}

// The failure is recorded while Evaluate looks up the version, so the pass is older.
func TestOnceAfterLateDenial(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	for _, count := range []int{1, 120} { // another denial of the larger size would be truncated
		pass := newEvaluation("scorer/1")
		pass.Suite, pass.Result, pass.Metrics = fmt.Sprint("suite-", count), tallypb.Result_RESULT_PASSED, nil
		pass.Tests = leafHash([]byte(pass.Suite))
		for i := range count {
			pass.Metrics = append(pass.Metrics, Metric{Name: fmt.Sprint("a_metric_with_a_long_name_", i), Value: 1})
		}
		f.alter(t, "/v1/records", func(*httptest.ResponseRecorder) {
			f.change.Store(nil)
			f.Run(t, "evaluate", "--version=scorer/1", "--category=quality", "--suite="+pass.Suite,
				"--tests="+pass.Tests.String(), "--result=failed")
		})
		late, err := f.alice.Evaluate(ctx, pass)
		wantError(t, err, ErrDenied)
		again, err := f.alice.Evaluate(ctx, pass, Once())
		wantError(t, err, ErrDenied)
		if again.Event != nil || !strings.Contains(fmt.Sprint(err), fmt.Sprint("record ", late.Index)) {
			t.Errorf("the result of record %d was sent again: %v", late.Index, err)
		}
		times := late.Forecast.Late
		if times == nil || times.ClaimedTimeMs != late.Event.ClaimedTimeMs || times.RestrictionTimeMs <= times.ClaimedTimeMs ||
			times.RestrictionIndex == 0 || times.RestrictionIndex >= late.Index {
			t.Errorf("the forecast of record %d has the times %+v", late.Index, times)
		}
		pass.Metrics[0].Value = 2
		if newer := need(f.alice.Evaluate(ctx, pass, Once())); newer.Forecast.Late != nil {
			t.Errorf("a new result is late: %+v", newer.Forecast.Late)
		}
		pass.Metrics[0].Value = 1
		_, err = f.alice.Evaluate(ctx, pass, Once())
		wantError(t, err, ErrDenied)
	}
}

// demandAccuracy makes an accuracy below 0.99 a failure.
func (f *fixture) demandAccuracy(t *testing.T) {
	const rule = "\n  - {id: 1999, require: accuracy, events: [stage.transitioned], " +
		"clauses: [{evidence: {kind: quality, metrics: [{name: acc, at_least: 0.99}]}}]}"
	policy := strings.Replace(string(need(os.ReadFile(f.Path("policy.yaml")))), "\nrules:", "\nrules:"+rule, 1)
	wantError(t, os.WriteFile(f.Path("policy.yaml"), []byte(policy), 0o600), nil)
	f.Run(t, "policy", "publish", "--policy=sandbox", "--file=policy.yaml", "--delay=0s", "--with=bob")
}

// testOnceWithMiss records a pass once, and a miss each time.
func testOnceWithMiss(t *testing.T, f *fixture) {
	ctx := t.Context()
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	f.demandAccuracy(t)
	pass, miss := newEvaluation("scorer/1"), newEvaluation("scorer/1")
	pass.Metrics = []Metric{{"acc", "", 0.995}}
	first := need(f.alice.Evaluate(ctx, pass, Once()))
	if first.Forecast.Miss != "none" {
		t.Errorf("a pass has the miss %q", first.Forecast.Miss)
	}
	for range 2 {
		if result := need(f.alice.Evaluate(ctx, miss, Once())); result.Repeated || result.Forecast.Miss != "failure" {
			t.Errorf("repeated: %v, miss: %q", result.Repeated, result.Forecast.Miss)
		}
	}
	if need(f.alice.Evaluate(ctx, pass, Once())).Index != first.Index {
		t.Error("the pass was recorded again, and could clear the failure")
	}
}

func TestOnceWithMiss(t *testing.T) { inBothBuilds(t, testOnceWithMiss) }
