package tally

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

// A silentServer reports each request, and never responds.
type silentServer chan struct{}

func (arrived silentServer) RoundTrip(r *http.Request) (*http.Response, error) {
	arrived <- struct{}{}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestChecksContinueBesideSilentServer(t *testing.T) {
	const waiting = 500
	l := tallytest.Start(t)
	healthy := checker(t, l, l.URL)
	yes := Question{Environment: "production", Root: folderRoot(t, l, "live-adapter")}
	no := Question{Environment: "production", Dir: l.Path("adapter")}
	arrived := make(silentServer, waiting)
	stuck, err := NewClient("http://tally.invalid", healthy.trust, WithHTTPClient(&http.Client{Transport: arrived}))
	if err != nil {
		t.Fatal(err)
	}

	var blocked, working sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	for range waiting {
		blocked.Go(func() {
			if answer, err := stuck.Check(ctx, yes); !errors.Is(err, context.Canceled) || answer.Approved() {
				t.Errorf("a cancelled check gives %v", err)
			}
		})
	}
	<-arrived
	for range 20 {
		working.Go(func() {
			answer, err := healthy.Check(t.Context(), yes)
			if err == nil {
				_, err = healthy.trust.VerifyStatus(t.Context(), answer.Proof, yes, time.Hour)
			}
			if _, refusal := healthy.Check(t.Context(), no); err != nil || !errors.Is(refusal, ErrMayNotRun) {
				t.Errorf("the yes gives %v, and the no %v", err, refusal)
			}
		})
	}
	working.Wait()
	if len(arrived) > waiting/2 {
		t.Errorf("%d checks hold an instance", len(arrived))
	}
	cancel()
	blocked.Wait()
}
