package tally

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

func wantNote(t *testing.T, notes []string, words ...string) {
	t.Helper()
	lacks := func(note string) func(string) bool {
		return func(word string) bool { return !strings.Contains(note, word) }
	}
	if !slices.ContainsFunc(notes, func(note string) bool { return !slices.ContainsFunc(words, lacks(note)) }) {
		t.Errorf("no note has %q: %q", words, notes)
	}
}

// variant copies a folder of the sandbox, and adds or replaces one file.
func (f *fixture) variant(t *testing.T, from, file, content string) string {
	dir := t.TempDir()
	if from != "" {
		need(0, os.CopyFS(dir, os.DirFS(f.Path(from))))
	}
	need(0, os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644))
	return dir
}

// writerBehind returns Alice's writer behind a proxy.
func (f *fixture) writerBehind(t *testing.T, handle func(http.ResponseWriter, *http.Request, http.Handler)) *Writer {
	client := need(NewClient(f.Proxy(t, handle), f.client.trust, WithToken(f.Token)))
	return need(client.NewWriter("alice", &f.key))
}

func failure(version, suite string) Evaluation {
	return Evaluation{
		Version: version, Category: tallypb.Category_CATEGORY_QUALITY, Suite: suite, Tests: leafHash([]byte(suite)),
		Result: tallypb.Result_RESULT_FAILED,
	}
}

func TestWarnings(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	errDeclined := errors.New("declined")
	decline := Confirm(func(Forecast, []string) error { return errDeclined })
	f.Run(t, "dataset", "register", "--key=alice", "--dataset=scraped", "--licence=mit", f.variant(t, "", "rows.csv", "1,2\n"))
	change := Registration{
		Version: "scorer/copy", Base: "tiny-llama", TrainedOn: []string{"scraped"},
		Dir: f.variant(t, "live-adapter", "README.md", "Another card."),
	}

	t.Run("a change to an approved version can be refused", func(t *testing.T) {
		large := WithDocument("comment", []byte(strings.Repeat("text ", maxAttachedSize)))
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path == "/v1/documents" || r.URL.Path == "/v1/batches" {
				t.Errorf("the writer called %s", r.URL.Path)
			}
			next.ServeHTTP(w, r)
		})
		dry := need(writer.Register(ctx, change, DryRun(), large, decline))
		if forecast := dry.Forecast; !forecast.Allowed || !forecast.ChangesApproved || !forecast.Effects.Complete || dry.Proof != nil {
			t.Errorf("got the dry run %+v", dry)
		}
		wantNote(t, dry.Notes, "the event changes")
		_, err := writer.Register(ctx, change, large, Confirm(func(forecast Forecast, notes []string) error {
			if !forecast.ChangesApproved || !slices.Equal(notes, dry.Notes) {
				t.Errorf("got %+v and %q, but the dry run had %q", forecast, notes, dry.Notes)
			}
			return errDeclined
		}))
		wantError(t, err, errDeclined)
		if f.key.uses.Load() != 0 {
			t.Error("an event was signed")
		}
	})

	t.Run("a proven link is reported, and not added", func(t *testing.T) {
		f.Run(t, "run", "start", "scorer/night", "--key=alice", "--base=tiny-llama", "--trained-on=scraped",
			"--method=lora", "--hyper-parameters=adapter/adapter_config.json")
		f.Run(t, "run", "complete", "scorer/night", "--key=alice", "--output-root=adapter", "--flop=1e9")
		unnamed := f.adapter("scorer/unnamed")
		unnamed.Dir = f.variant(t, "adapter", "NOTES.md", "Added after the run.")
		for _, repeated := range []bool{false, true} {
			result := need(f.alice.Register(ctx, unnamed, Once()))
			wantNote(t, result.Notes, "model/scorer/run/night", "'trained-on' = scraped")
			if len(result.Event.Refs) != 1 || result.Repeated != repeated || result.Forecast.Known == repeated {
				t.Errorf("got the result %+v", result)
			}
		}
	})

	t.Run("a denial has the warnings", func(t *testing.T) {
		wrong := f.adapter("scorer/unnamed")
		wrong.Dir = f.variant(t, "adapter", "adapter_config.json", `{"peft_type": "LORA", "base_model_name_or_path": "Qwen/Qwen2-7B"}`)
		for _, opts := range [][]WriteOption{nil, {DryRun()}} {
			result, err := f.alice.Register(ctx, wrong, opts...)
			wantError(t, err, ErrDenied)
			wantNote(t, result.Notes, "adapter_config.json", "Qwen2-7B", "different model")
			if !result.Forecast.Known || result.Forecast.Allowed || len(result.Forecast.FailedRules) == 0 {
				t.Errorf("got the forecast %+v", result.Forecast)
			}
		}
	})

	t.Run("passing metrics are not a stop", func(t *testing.T) {
		trained := f.adapter("scorer/trained")
		trained.TrainedOn = []string{"scraped"}
		need(f.alice.Register(ctx, trained))
		evaluation := newEvaluation("scorer/trained")
		evaluation.Tests, evaluation.TestedOn = sha256.Sum256([]byte("1,2\n")), []string{"scraped"}
		result, err := f.alice.Evaluate(ctx, evaluation, decline)
		wantError(t, err, errDeclined)
		wantNote(t, result.Notes, "dataset/scraped", "training data")
	})

	t.Run("a stop is recorded before its warnings are looked up", func(t *testing.T) {
		var mutex sync.Mutex
		var paths []string
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if mutex.Lock(); r.Method == http.MethodPost {
				paths = append(paths, r.URL.Path)
			}
			mutex.Unlock()
			next.ServeHTTP(w, r)
		})
		result := need(writer.Evaluate(ctx, failure("scorer/trained", "first"), decline))
		mutex.Lock()
		defer mutex.Unlock()
		if want := []string{"/v1/dry-runs", "/v1/batches", "/v1/dry-runs/warnings"}; !result.Allowed || !slices.Equal(paths, want) {
			t.Errorf("got the requests %q, want %q", paths, want)
		}
	})

	t.Run("a stop goes on if its lookups hang", func(t *testing.T) {
		defer func(wait time.Duration) { stopWait = wait }(stopWait)
		stopWait = time.Millisecond
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !strings.HasPrefix(r.URL.Path, "/v1/dry-runs") {
				next.ServeHTTP(w, r)
				return
			}
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		})
		result := need(writer.Evaluate(context.Background(), failure("scorer/trained", "second"), decline))
		if !result.Allowed || result.Forecast.Known || result.Forecast.Effects.None() {
			t.Errorf("got the result %+v", result)
		}
		wantNote(t, result.Notes, "dry run failed")
	})

	t.Run("a failed search for warnings gives a note", func(t *testing.T) {
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path == "/v1/dry-runs/warnings" {
				next = http.NotFoundHandler()
			}
			next.ServeHTTP(w, r)
		})
		wantNote(t, need(writer.Append(ctx, newModel("ranker"))).Notes, "search for warnings failed")
	})

	quarantine := func(version string, opts ...WriteOption) Result {
		record, artifact, err := f.client.lookupVersion(ctx, version)
		return need(f.writer("bob").Append(ctx, &tallypb.Event{
			Subject: need(record, err).Event.Subject,
			Payload: &tallypb.Event_VersionQuarantined{VersionQuarantined: &tallypb.VersionQuarantined{
				ManifestRoot: artifact.ManifestRoot, Cause: tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY,
			}},
		}, opts...))
	}

	t.Run("a stop names the forms that still run", func(t *testing.T) {
		merged := Registration{
			Version: "assistant/merged", Base: "tiny-llama", Merges: []string{"assistant/1"}, AnyFiles: true,
			Dir: f.variant(t, "", "model.onnx", "other weights"),
		}
		need(f.alice.Register(ctx, merged))
		for _, opt := range []WriteOption{DryRun(), decline} {
			wantNote(t, quarantine("assistant/merged", opt).Notes, "warning", "assistant/1", "tally quarantine")
		}
	})

	t.Run("the effects name the live version", func(t *testing.T) {
		result := quarantine("assistant/1")
		effects := result.Forecast.Effects
		if effects.Refused == 0 || !effects.Items[0].Refused() || effects.Items[0].Version != result.Event.Subject {
			t.Errorf("got the effects %+v", effects)
		}
		wantNote(t, result.Notes, result.Event.Subject, "endpoint/", "must not run")
	})
}
