package tally

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"tally.example/tally.git/lib/go/tallypb"
)

// beTooOld makes the server omit the members that releases before 0.8.0 lack.
func (f *fixture) beTooOld(t *testing.T) {
	f.alter(t, "/v1/", func(response *httptest.ResponseRecorder) {
		body := strings.NewReplacer(`"cause":`, `"no_cause":`, `"miss":`, `"no_miss":`).Replace(response.Body.String())
		response.Body.Reset()
		response.Body.WriteString(body)
	})
}

func TestNodesThatAreTooOldAreNoOutage(t *testing.T) {
	err := responseError("/v1/check", http.StatusServiceUnavailable, []byte(`{"code": 26}`))
	if wantError(t, err, ErrLevel); isTemporary(err) {
		t.Errorf("the error is temporary: %v", err)
	}
}

func TestServerThatIsTooOld(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	approved := Question{Environment: "production", Version: "assistant/1", NoFiles: true}
	wantTooOld := func(t *testing.T, err error) {
		t.Helper()
		wantError(t, err, ErrLevel)
		if isTemporary(err) || errors.Is(err, ErrTimeout) || errors.Is(err, ErrMayNotRun) || !strings.Contains(err.Error(), "upgrade the nodes") {
			t.Errorf("the error is an outage or a no, or has no remedy: %v", err)
		}
	}
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	watch := need(f.client.Watch(ctx, approved, 0))
	f.beTooOld(t)

	t.Run("gives neither a yes nor a no", func(t *testing.T) {
		for _, q := range []Question{approved, {Environment: "production", Dir: f.Path("adapter")}} {
			answer, err := f.client.Check(ctx, q)
			if wantTooOld(t, err); answer.Approved() {
				t.Errorf("got a yes for %+v", q)
			}
		}
	})
	t.Run("records nothing that adds to the registry", func(t *testing.T) {
		_, err := f.alice.Append(ctx, newModel("ranker"))
		wantTooOld(t, err)
		f.wantRecords(t, "model/ranker", 0)
		_, err = f.alice.RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"})
		wantTooOld(t, err)
	})
	t.Run("records stops", func(t *testing.T) {
		failed := need(f.alice.Evaluate(ctx, failure("scorer/1", "harm")))
		stopped := need(f.writer("bob").Quarantine(ctx, Quarantine{Version: "scorer/1", Cause: tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY}))
		for _, result := range []Result{failed, stopped} {
			if !result.Allowed || result.Forecast.Known || result.Forecast.Effects.None() {
				t.Errorf("got the result %+v", result)
			}
			wantNote(t, result.Notes, "before 0.8.0")
		}
	})
	t.Run("ends a watch without waiting for its maximum age", func(t *testing.T) {
		wantTooOld(t, watch.Wait())
	})
}
