package tally

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

func init() { accessGrace = 0 }

func TestWatch(t *testing.T) {
	f := newFixture(t)
	byVersion := Question{Environment: "production", Version: "assistant/1", NoFiles: true}
	failWith := func(t *testing.T, status int) {
		f.alter(t, "/v1/", func(response *httptest.ResponseRecorder) {
			response.Code = status
			response.Body.Reset()
		})
	}
	wantEnd := func(t *testing.T, w *Watch, want error) {
		t.Helper()
		wantError(t, w.Wait(), want)
		answer, err := w.Answer()
		if wantError(t, err, want); answer.Approved() {
			t.Error("the watch still has a yes")
		}
	}

	t.Run("no yes", func(t *testing.T) {
		_, err := f.client.Watch(t.Context(), Question{Environment: "production", Dir: f.Path("adapter")}, 0)
		wantError(t, err, ErrAbsent)
	})
	t.Run("context", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := need(f.client.Watch(ctx, byVersion, 0))
		cancel()
		wantEnd(t, w, context.Canceled)
	})
	t.Run("outage", func(t *testing.T) {
		w := need(f.client.Watch(t.Context(), byVersion, time.Second))
		failWith(t, http.StatusServiceUnavailable)
		wantEnd(t, w, ErrTimeout)
	})
	t.Run("unproven yes", func(t *testing.T) {
		w := need(f.client.Watch(t.Context(), byVersion, time.Second))
		f.replace(t, "/v1/check", []byte(`{"allowed": true, "answer": {"status": 0, "cause": null}}`))
		wantEnd(t, w, ErrTimeout)
	})
	t.Run("access", func(t *testing.T) {
		w := need(f.client.Watch(t.Context(), byVersion, 0))
		failWith(t, http.StatusUnauthorized)
		wantEnd(t, w, ErrAccess)
	})
	t.Run("expiry", func(t *testing.T) {
		w := need(f.client.Watch(t.Context(), byVersion, 0))
		w.leases[0].confirm(round{sent: time.Now(), answer: Answer{approved: true, ValidUntil: time.Now().Add(-expiryGrace)}})
		w.leases[0].confirm(round{sent: time.Now(), answer: Answer{approved: true}}) // too late
		wantEnd(t, w, ErrStale)
	})

	live := func(t *testing.T, version string) Question {
		writeWeights(t, f.Ledger, "watched", "the weights of "+version)
		f.Run(t, "register", version, "--base=tiny-llama", "watched")
		approveVersion(t, f.Ledger, version)
		return Question{Environment: "production", Version: version, NoFiles: true}
	}
	quarantine := func(t *testing.T, q Question) {
		need(f.writer("bob").Quarantine(t.Context(), Quarantine{Version: q.Version, Cause: tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY}))
	}
	t.Run("a verified stop that the server hides", func(t *testing.T) {
		q := live(t, "scorer/hidden")
		var yes []byte
		f.alter(t, "/v1/check", func(response *httptest.ResponseRecorder) { yes = bytes.Clone(response.Body.Bytes()) })
		need(f.client.Check(t.Context(), q))
		f.replace(t, "/v1/check", yes)
		w := need(f.client.Watch(t.Context(), q, 0))
		l := w.leases[0]
		l.mu.Lock()
		l.stopGrace = 0
		l.mu.Unlock()
		quarantine(t, q)
		if _, err := w.Answer(); err == nil {
			t.Fatal("the watch still has a yes")
		}
		wantEnd(t, w, ErrStale)
	})
	t.Run("a no whose proof fails", func(t *testing.T) {
		q := live(t, "scorer/unproven")
		var failing atomic.Bool
		client := f.writerBehind(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			body := need(io.ReadAll(r.Body))
			r.Body = io.NopCloser(bytes.NewReader(body))
			if failing.Load() && bytes.Contains(body, []byte(`"proof"`)) {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			next.ServeHTTP(w, r)
		}).client
		w := need(client.Watch(t.Context(), q, time.Minute))
		failing.Store(true)
		f.Run(t, "quarantine", q.Version, "--key=bob", "--cause=safety")
		wantEnd(t, w, ErrBlocked)
	})
	t.Run("passing metrics", func(t *testing.T) {
		w := need(f.client.Watch(t.Context(), byVersion, 0))
		before := need(w.Answer())
		need(f.alice.Evaluate(t.Context(), newEvaluation("assistant/1")))
		for bytes.Equal(need(w.Answer()).Proof, before.Proof) { // it is renewed, and does not end
			need(f.client.Check(t.Context(), byVersion))
		}
	})

	t.Run("stop", func(t *testing.T) {
		token := f.Run(t, "gateway", "token", "--tokens=tokens", "--name=gate", "--access=gate")
		probed := make(chan struct{}, 100)
		url := f.Proxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(w, r)
			if r.URL.Path == "/v1/check" {
				select {
				case probed <- struct{}{}:
				default:
				}
			}
		})
		gate := need(NewClient(url, f.client.trust, WithToken(token)))
		byFiles := Question{Environment: "production", Dir: f.Path("live-adapter"), BaseDir: f.Path("base")}
		watches := []*Watch{need(gate.Watch(t.Context(), byFiles, 0))}
		for range 5 {
			watches = append(watches, need(gate.Watch(t.Context(), byVersion, 0)))
		}
		byPrompts := Question{Environment: "production", Dir: f.writeFolder("prompts", "system.txt"), BaseDir: byFiles.BaseDir}
		need(f.alice.Register(t.Context(), Registration{Version: "scorer/1", PromptsFor: "tiny-llama", Dir: byPrompts.Dir}))
		need(f.alice.RequestApproval(t.Context(), ApprovalRequest{Version: "scorer/1", Environment: "production"}))
		need(f.writer("bob").Approve(t.Context(), Vote{Version: "scorer/1", Environment: "production"}))
		need(f.writer("carol").Promote(t.Context(), Promotion{Version: "scorer/1", Environment: "production"}))
		prompts := need(f.client.Watch(t.Context(), byPrompts, 0))
		for _, dir := range []string{byFiles.Dir, byFiles.BaseDir, byPrompts.Dir} {
			need(0, os.RemoveAll(dir)) // a folder that is gone ends nothing
		}

		for len(probed) > 0 {
			<-probed
		}
		need(f.alice.Append(t.Context(), newModel("unrelated")))
		for range watches {
			<-probed
		}
		for _, w := range watches {
			if !need(w.Answer()).Approved() {
				t.Fatal("an unrelated event ended the yes")
			}
		}
		need(f.writer("bob").Quarantine(t.Context(), Quarantine{Version: "assistant/1", Cause: tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY}))
		for _, w := range watches {
			wantEnd(t, w, ErrBlocked)
		}
		need(prompts.Answer())
		need(f.writer("bob").WithdrawApproval(t.Context(), ApprovalWithdrawal{Version: "scorer/1", Environment: "production"}))
		wantEnd(t, prompts, ErrNotApproved)
	})
}

func TestThePollEndsWithTheLastWatch(t *testing.T) {
	polling, ended := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(polling) // a second poll would panic
		<-r.Context().Done()
		close(ended)
	}))
	defer server.Close()
	c := &Client{url: server.URL}
	first, second := c.hub.join(c), c.hub.join(c)
	<-polling
	first()
	second()
	<-ended
}
