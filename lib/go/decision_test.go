package tally

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

func TestRepeatedJob(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	four := func(record func() (Result, error)) Result {
		var group sync.WaitGroup
		var results [4]Result
		for i := range results {
			group.Go(func() {
				var err error
				results[i], err = record()
				wantError(t, err, nil)
			})
		}
		group.Wait()
		again := need(record())
		for _, result := range results {
			if !again.Repeated || result.Index != again.Index {
				t.Errorf("got the records %d and %d", result.Index, again.Index)
			}
		}
		return again
	}
	production := func() (Result, error) {
		return f.writer("alice").RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"}, Once())
	}
	wantState := func(ctx context.Context, request Result, state string, want error) {
		t.Helper()
		decision, err := f.client.WaitForDecision(ctx, request.Record)
		wantError(t, err, want)
		if decision.State != state || decision.Granted() != (state == "ready" || state == "approved") {
			t.Errorf("got %+v, want the state %s", decision, state)
		}
	}
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	need(f.alice.Evaluate(ctx, newEvaluation("scorer/1")))
	asked := four(production)

	short, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	wantState(short, asked, "open", context.DeadlineExceeded)

	// The vote arrives while the server is failing.
	var vote sync.Once
	failures := maxAttempts + 1
	f.alter(t, "/v1/decisions/", func(response *httptest.ResponseRecorder) {
		if failures--; failures >= 0 {
			response.Code = http.StatusServiceUnavailable
			vote.Do(func() { f.Run(t, "approve", "scorer/1", "--key=bob") })
		}
	})
	wantState(ctx, asked, "ready", nil)

	four(func() (Result, error) {
		return f.writer("carol").Promote(ctx, Promotion{Version: "scorer/1", Environment: "production"}, Once())
	})
	if need(production()).Index != asked.Index {
		t.Error("an approved version was requested again")
	}
	wantState(ctx, asked, "approved", nil)
	f.wantRecords(t, "model/scorer/version/1", 5)

	f.Run(t, "withdraw", "scorer/1", "--approval", "--environment=production", "--key=bob")
	_, err := production()
	wantError(t, err, ErrConflict)
	wantState(ctx, asked, "withdrawn", nil)
	f.wantRecords(t, "model/scorer/version/1", 6)
}

func TestRepeatedVote(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	need(f.alice.Evaluate(ctx, newEvaluation("scorer/1")))
	request := need(f.alice.RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"}))
	bob, vote := f.writer("bob"), Vote{Version: "scorer/1", Environment: "production"}
	_, err := bob.Approve(ctx, vote, Once())
	wantError(t, err, ErrInvalid)

	vote.Request = request.EventHash
	first, again := need(bob.Approve(ctx, vote, Once())), need(bob.Approve(ctx, vote, Once()))
	if first.Repeated || !again.Repeated || again.Index != first.Index {
		t.Errorf("got the records %d and %d", first.Index, again.Index)
	}
	f.Run(t, "withdraw", "scorer/1", "--environment=production", "--key=bob")
	_, err = bob.Approve(ctx, vote, Once())
	wantError(t, err, ErrConflict)
	f.wantRecords(t, "model/scorer/version/1", 5)
}
