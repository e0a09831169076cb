package tally

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"tally.example/tally.git/lib/go/tallypb"
)

func TestLargeDatasetsAreComparedWhole(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	large := need(f.alice.RegisterDataset(ctx, DatasetRegistration{Dataset: "large", Dir: f.writeFolder("large", shards(0, 150)...)})).Event
	digest := func(name string) Hash { return sha256.Sum256([]byte("the text of " + name)) }
	unlisted := slices.DeleteFunc(shards(0, 150), func(name string) bool {
		return slices.ContainsFunc(large.Artifacts[0].Aliases, func(a *tallypb.Alias) bool { return asHash(a.Digest) == digest(name) })
	})
	version := f.adapter("assistant/large")
	version.TrainedOn = []string{"large"}
	need(f.alice.Register(ctx, version))
	wantRefusal := func(err error, cause string) {
		t.Helper()
		if wantError(t, err, ErrInvalid); err != nil && !strings.Contains(err.Error(), cause) {
			t.Errorf("got the error %v", err)
		}
	}

	other := newEvaluation(version.Version)
	need(f.alice.Evaluate(ctx, other))
	seen := other
	seen.Tests = digest(unlisted[0])
	_, err := f.alice.Evaluate(ctx, seen)
	wantRefusal(err, "a file of dataset/large")
	seen.TestedOn = []string{"large"}
	wantNote(t, need(f.alice.Evaluate(ctx, seen)).Notes, "counts as training data")

	t.Run("a folder of tests is compared", func(t *testing.T) {
		mixed := other
		mixed.Tests, mixed.TestsDir = Hash{}, f.writeFolder("mixed", unlisted[1], "fresh.jsonl")
		_, err := f.alice.Evaluate(ctx, mixed)
		wantRefusal(err, "a file of dataset/large")
		mixed.TestsDir = f.writeFolder("unseen", "fresh.jsonl", "damaged.zip")
		recorded := need(f.alice.Evaluate(ctx, mixed)).Event.GetEvaluationRecorded()
		if root := need(ManifestRoot(ctx, mixed.TestsDir)); asHash(recorded.SuiteDigest) != root {
			t.Errorf("the test digest is %x, not %s", recorded.SuiteDigest, root)
		}
	})

	t.Run("a pass needs the server's comparison", func(t *testing.T) {
		f.alter(t, "/v1/dry-runs/warnings", func(r *httptest.ResponseRecorder) { r.Code = http.StatusForbidden })
		if _, err := f.alice.Evaluate(ctx, other); err == nil {
			t.Error("the pass was recorded")
		}
	})

	list := asHash(large.Commitments[0].Hash).String()
	need(0, os.Remove(f.Path("documents", "salted", list[:2], list)))
	_, err = f.alice.Evaluate(ctx, other)
	wantRefusal(err, "the file list of dataset/large")
	failed := other
	failed.Result = tallypb.Result_RESULT_FAILED
	need(f.alice.Evaluate(ctx, failed))
	other.AllowUncompared = true
	need(f.alice.Evaluate(ctx, other))

	extract := DatasetRegistration{Dataset: "extract", Dir: f.writeFolder("extract", unlisted[:2]...)}
	_, err = f.alice.RegisterDataset(ctx, extract)
	wantRefusal(err, "the file list of dataset/large")
	extract.AllowUncompared = true
	if !isUncompared(need(f.alice.RegisterDataset(ctx, extract)).Event) {
		t.Error("the registration does not show the waiver")
	}
}
