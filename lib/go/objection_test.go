package tally

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"tally.example/tally.git/lib/go/tallypb"
)

func TestMisspelledMetric(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	need(f.alice.Register(ctx, f.adapter("assistant/spelled")))
	measured := func(name string, value float64) Evaluation {
		e := newEvaluation("assistant/spelled")
		e.Suite, e.Metrics = "sample-questions", []Metric{{Name: name, Value: value}}
		return e
	}
	for _, opts := range [][]WriteOption{nil, {Once()}, {DryRun()}} {
		for _, name := range []string{"ACCURACY", "accuracy_score"} {
			_, err := f.alice.Evaluate(ctx, measured(name, 0.9), opts...)
			wantError(t, err, ErrInvalid)
		}
	}
	f.wantRecords(t, "model/assistant/version/spelled", 1)

	for _, opts := range [][]WriteOption{nil, {Once()}, {Once()}, {DryRun()}} {
		result := need(f.alice.Evaluate(ctx, measured("ACCURACY", 0.5), opts...))
		if result.Forecast.Miss != missFailure {
			t.Errorf("the value was not judged: %+v", result.Forecast)
		}
		wantNote(t, result.Notes, `"ACCURACY"`, `"accuracy"`)
	}
	f.wantRecords(t, "model/assistant/version/spelled", 4)

	t.Run("a server cannot give a value another meaning", func(t *testing.T) {
		f.replace(t, "/v1/dry-runs/warnings", []byte(`{"refusal": "no", "metric_names": ["accuracy"]}`))
		_, err := f.alice.Evaluate(ctx, measured("loss", 0.5))
		wantError(t, err, ErrInvalid)
	})
}

func TestOldReport(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	need(f.alice.Register(ctx, f.adapter("assistant/retried")))
	monday := newEvaluation("assistant/retried")
	monday.Result, monday.RanAgain = tallypb.Result_RESULT_PASSED, false
	tuesday, miss := monday, monday
	tuesday.Result = tallypb.Result_RESULT_FAILED
	miss.Suite, miss.Metrics = "sample-questions", []Metric{{Name: "accuracy", Value: 0.5}}
	for _, e := range []Evaluation{monday, monday, tuesday, tuesday} {
		need(f.alice.Evaluate(ctx, e))
	}
	for _, opts := range [][]WriteOption{nil, {DryRun()}} {
		_, err := f.alice.Evaluate(ctx, monday, opts...)
		wantError(t, err, ErrInvalid)
	}
	t.Run("only a failure is recorded without the search", func(t *testing.T) {
		f.replace(t, "/v1/dry-runs/warnings", []byte("damaged"))
		if _, err := f.alice.Evaluate(ctx, monday); err == nil {
			t.Error("the old report was recorded")
		}
		need(f.alice.Evaluate(ctx, tuesday))
		need(f.alice.Evaluate(ctx, miss))
	})
	f.wantRecords(t, "model/assistant/version/retried", 7)

	again := monday
	again.RanAgain = true
	need(f.alice.Evaluate(ctx, again))
	need(f.alice.Evaluate(ctx, monday))
}

func TestWeightsOfOtherVersions(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	tuned := func(name string) Registration {
		const file = "adapter_model.safetensors"
		weights := string(need(os.ReadFile(f.Path("adapter", file))))
		r := f.adapter("scorer/" + name)
		r.Dir = f.variant(t, "adapter", file, weights[:len(weights)-4]+name[:4])
		return r
	}
	start, later, carrier := tuned("start"), tuned("later"), tuned("carrier")
	need(f.alice.Register(ctx, start))
	need(f.alice.Register(ctx, later))

	disproved := start
	disproved.Version, disproved.Merges = "scorer/disproved", []string{later.Version}
	for _, opts := range [][]WriteOption{nil, {Once()}, {DryRun()}} {
		_, err := f.alice.Register(ctx, disproved, opts...)
		if wantError(t, err, ErrInvalid); err != nil && !strings.Contains(err.Error(), "did not make them") {
			t.Errorf("got the error %v", err)
		}
	}
	f.wantRecords(t, "model/scorer/version/disproved", 0)

	need(0, os.CopyFS(filepath.Join(carrier.Dir, "ref"), os.DirFS(start.Dir)))
	wantNote(t, need(f.alice.Register(ctx, carrier)).Notes, "warning", "also holds the weights of model/scorer/version/start")
}
