package tally

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

func awaited(t *testing.T, err error) *SignedEvent {
	t.Helper()
	var waiting *CosignError
	if !errors.As(err, &waiting) {
		t.Fatalf("got the error %v, want a CosignError", err)
	}
	return waiting.Event
}

func TestStopsAreRecorded(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	bob, carol := f.writer("bob"), f.writer("carol")
	carolsKey := need(LoadKey(f.Path("carol")))
	awaitCarol := AwaitCosigner(carolsKey.Public(), tallypb.Meaning_MEANING_APPROVE)
	register := func(version string, merges ...string) {
		need(f.alice.Register(ctx, Registration{
			Version: version, Base: "tiny-llama", Merges: merges, AnyFiles: true,
			Dir: f.variant(t, "", "model.onnx", "the weights of "+version),
		}))
	}

	for version, path := range map[string]string{"scorer/1": "/v1/dry-runs", "scorer/2": "/v1/batches"} {
		t.Run("another event comes before "+path, func(t *testing.T) {
			register(version)
			overtake := sync.OnceFunc(func() {
				need(bob.Quarantine(ctx, Quarantine{Version: version, Cause: tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY}))
			})
			writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.URL.Path == path {
					overtake()
				}
				next.ServeHTTP(w, r)
			})
			result, err := writer.Retire(ctx, Retirement{Version: version, Cause: tallypb.EndCause_END_CAUSE_AGE, Comment: "old"})
			if err != nil || len(result.Event.Commitments) != 1 {
				t.Fatalf("got %v and %v", result.Event, err)
			}
			f.wantRecords(t, result.Event.Subject, 3) // none is a denial
		})
	}

	t.Run("a ledger below level 8 denies an overtaken stop", func(t *testing.T) {
		register("scorer/overtaken")
		var denied atomic.Bool
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != "/v1/dry-runs" || denied.Swap(true) {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"verdict": "deny", "precondition": true, "stop": true, "miss": "none",
				"failed_rules": [{"id": 7, "name": "head_mismatch"}]}`)
		})
		result := need(writer.Retire(ctx, Retirement{Version: "scorer/overtaken", Cause: tallypb.EndCause_END_CAUSE_AGE}))
		wantNote(t, result.Notes, "first; trying again")
	})

	t.Run("the upload of a comment hangs", func(t *testing.T) {
		register("scorer/3")
		defer func(wait time.Duration) { stopWait = wait }(stopWait)
		stopWait = time.Millisecond
		writer := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != "/v1/documents" {
				next.ServeHTTP(w, r)
				return
			}
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		})
		large := strings.Repeat("text ", maxAttachedSize/4)
		result := need(writer.Retire(ctx, Retirement{Version: "scorer/3", Cause: tallypb.EndCause_END_CAUSE_AGE, Comment: large}))
		wantNote(t, result.Notes, "was not stored")
	})

	t.Run("only the cosigner finds the incident", func(t *testing.T) {
		register("assistant/merged", "assistant/1")
		revocation := Revocation{Version: "assistant/merged", Cause: tallypb.EndCause_END_CAUSE_SAFETY, Incident: "i-1"}
		_, err := bob.Revoke(ctx, revocation, awaitCarol)
		f.Run(t, "incident", "open", "i-1", "--key=bob", "--severity=high", "--kind=discrimination", "--about=model/scorer")
		result, err := carol.Revoke(ctx, revocation, Cosign(awaited(t, err)))
		if err != nil {
			t.Fatal(err)
		}
		wantNote(t, result.Notes, "assistant/1", "tally revoke") // a form that still runs
	})

	t.Run("a waiting revocation has a quarantine", func(t *testing.T) {
		register("scorer/waiting")
		revocation := Revocation{Version: "scorer/waiting", Cause: tallypb.EndCause_END_CAUSE_SAFETY}
		wantNote(t, need(bob.Revoke(ctx, revocation, awaitCarol, DryRun())).Notes, "includes a quarantine")
		result, err := bob.Revoke(ctx, revocation, awaitCarol)
		if len(result.Companions) != 1 || result.Companions[0].Event.GetVersionQuarantined() == nil {
			t.Fatalf("got %v and %v", result, err)
		}
		again, denial := bob.Revoke(ctx, revocation)
		wantError(t, denial, ErrDenied)
		wantNote(t, again.Notes, "in quarantine now") // the first one is older than this revocation
		recorded := need(carol.Revoke(ctx, revocation, Cosign(awaited(t, err))))
		f.wantRecords(t, recorded.Event.Subject, 4)
	})

	t.Run("a retirement for safety includes the conversions", func(t *testing.T) {
		register("scorer/source")
		register("scorer/merged", "scorer/source")
		register("scorer/small", "scorer/merged")
		register("scorer/unrelated")
		liar := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != "/v1/dry-runs/warnings" {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"companions": [{"subject": "model/scorer/version/unrelated", "state": "ready",
				"sources": ["model/scorer/version/source"]}]}`)
		})
		retirement := Retirement{Version: "scorer/source", Cause: tallypb.EndCause_END_CAUSE_SAFETY}
		_, err := liar.Retire(ctx, retirement)
		wantError(t, err, ErrMismatch)
		f.wantRecords(t, "model/scorer/version/unrelated", 1)
		result, err := f.alice.Retire(ctx, retirement) // it has ended, but its conversions have not
		wantError(t, err, ErrDenied)
		if len(result.Companions) != 2 {
			t.Fatalf("got %v and the notes %q", result.Companions, result.Notes)
		}
	})

	t.Run("a cosigner signs no other artifact or head", func(t *testing.T) {
		_, err := f.alice.Register(ctx, f.adapter("scorer/4"), awaitCarol)
		honest, event := awaited(t, err), new(tallypb.Event)
		need(0, proto.Unmarshal(honest.batch.Events[0], event))
		need(carol.Register(ctx, f.adapter("scorer/4"), Cosign(honest), DryRun()))
		for name, artifact := range variants(event.Artifacts[0]) {
			other, forged := proto.CloneOf(event), *honest
			other.Artifacts[0] = artifact
			forged.batch.Events[0] = need(proto.Marshal(other))
			wanted := &tallypb.Event{Subject: event.Subject, Payload: event.Payload, Refs: event.Refs, Artifacts: event.Artifacts}
			if _, err := carol.Append(ctx, wanted, Cosign(&forged), DryRun()); !errors.Is(err, ErrMismatch) {
				t.Errorf("%s: got the error %v", name, err)
			}
		}
		event.ExpectedHead, event.RequiredSigners, event.Commitments = make([]byte, len(Hash{})), nil, nil
		_, err = carol.Append(ctx, event, Cosign(honest), DryRun())
		wantError(t, err, ErrMismatch)
	})
}
