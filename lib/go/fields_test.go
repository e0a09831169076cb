package tally

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

// inBothBuilds runs a test that reads no text with the real programs, and with those that scramble
// their sentences.
func inBothBuilds(t *testing.T, test func(*testing.T, *fixture)) {
	t.Run("plain", func(t *testing.T) { test(t, newFixture(t)) })
	t.Run("scrambled", func(t *testing.T) {
		tallytest.UseScrambled(t)
		f := newFixture(t)
		_, err := f.client.Check(t.Context(), Question{Environment: "nowhere", Version: "assistant/1", NoFiles: true})
		if !regexp.MustCompile(`~[b-t]{20}~`).MatchString(err.Error()) {
			t.Fatalf("the server has not scrambled %q", err)
		}
		test(t, f)
	})
}

func wantCause(t *testing.T, err error, want Cause) {
	t.Helper()
	var refusal *Error
	if !errors.Is(err, ErrMayNotRun) || !errors.As(err, &refusal) {
		t.Fatalf("got the error %v, want a no", err)
	}
	if refusal.Cause != want {
		t.Errorf("got the cause %+v, want %+v", refusal.Cause, want)
	}
}

// lastRecord returns the index of the newest record of a type about a subject.
func (f *fixture) lastRecord(t *testing.T, subject, eventType string) (index uint64) {
	for p, err := range f.client.search(t.Context(), subject, eventType, func(Record) bool { return true }) {
		index = need(p, err).Index
	}
	return index
}

func TestCauses(t *testing.T) {
	inBothBuilds(t, func(t *testing.T, f *fixture) {
		const version = "model/scorer/version/1"
		ctx, q := t.Context(), Question{Environment: "production", Dir: f.Path("adapter")}
		need(f.alice.Register(ctx, f.adapter("scorer/1")))
		_, err := f.client.Check(ctx, q)
		wantCause(t, err, Cause{Kind: "never_approved", Subject: version})

		approveVersion(t, f.Ledger, "scorer/1")
		f.Run(t, "incident", "open", "--incident=worry", "--severity=serious", "--kind=harm", "--about=model/scorer", "--key=carol")
		opened := f.lastRecord(t, "incident/worry", "incident.opened")
		yes := need(f.client.Check(ctx, q))
		if w := yes.Warnings[0]; yes.Cause != (Cause{}) || w.Type != "incident" || w.Record != opened || w.Subject != "incident/worry" {
			t.Errorf("got the cause %+v and the warnings %+v", yes.Cause, yes.Warnings)
		}

		q.AnyBase = true
		watch := need(f.client.Watch(ctx, q, 0))
		f.Run(t, "withdraw", "scorer/1", "--key=bob", "--with=carol", "--environment=production", "--approval")
		withdrawn := Cause{Kind: "approval_withdrawn", Record: f.lastRecord(t, version, "approval.withdrawn"), Subject: version}
		wantCause(t, watch.Wait(), withdrawn)
		no, err := f.client.Check(ctx, q)
		if wantCause(t, err, withdrawn); !no.Verified || no.Reason != "not_approved" || no.Cause != withdrawn {
			t.Errorf("got the answer %+v", no)
		}
		_, err = f.client.trust.VerifyStatus(ctx, no.Proof, q, time.Hour)
		wantCause(t, err, withdrawn)

		// A watch ends with this error if it cannot get a proof of the no.
		request := map[string]string{"environment": "production", "version": "scorer/1"}
		wantCause(t, f.client.call(ctx, http.MethodPost, "/v1/check", request, nil), withdrawn)

		harm := failure("assistant/1", "harm")
		harm.Category = tallypb.Category_CATEGORY_SAFETY
		failed := need(f.alice.Evaluate(ctx, harm))
		no, err = f.client.Check(ctx, Question{Environment: "production", Dir: f.Path("live-adapter")})
		wantCause(t, err, Cause{Kind: no.Reason, Record: failed.Index, Subject: "model/assistant/version/1", Suite: "harm"})
	})
}

func TestRemarks(t *testing.T) {
	inBothBuilds(t, func(t *testing.T, f *fixture) {
		f.Run(t, "dataset", "register", "--dataset=scraped", "--licence=mit", f.variant(t, "", "rows.csv", "1,2\n"))
		result := need(f.alice.Register(t.Context(), Registration{
			Version: "scorer/copy", Base: "tiny-llama", TrainedOn: []string{"scraped"},
			Dir: f.variant(t, "live-adapter", "README.md", "Another card."),
		}, DryRun()))
		isChange := func(r Remark) bool {
			return r.Kind == "claim_change" && r.Subject == "model/assistant/version/1" && slices.Contains(result.Notes, r.Text)
		}
		if !slices.ContainsFunc(result.Forecast.Remarks, isChange) {
			t.Errorf("got the remarks %+v", result.Forecast.Remarks)
		}
	})
}
