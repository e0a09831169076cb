package tally

import (
	"io"
	"net/http"
	"testing"
)

func TestStopped(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	if list := need(f.client.Stopped(ctx, "", Cursor{})); len(list.Versions) != 0 || list.Size == 0 {
		t.Fatalf("got %+v before any stop", list)
	}
	f.Run(t, "register", "scorer/1", "--key=alice", "--base=tiny-llama", "adapter")
	f.Run(t, "base", "status", "tiny-llama", "--status=revoked", "--key=alice", "--with=bob")
	list := need(f.client.Stopped(ctx, "", Cursor{}))
	if len(list.Versions) != 2 || len(list.Versions[0].Stops) != 2 || len(list.Versions[1].Stops) != 1 {
		t.Fatalf("got %+v for an approved and an unapproved version", list)
	}
	if stop := list.Versions[0].Stops[1]; stop.Environment != "production" || stop.Reason != "input_revoked" ||
		stop.Cause.Subject != "base/tiny-llama" || !stop.From.IsZero() {
		t.Errorf("got %+v", stop)
	}
	if got := need(f.client.Stopped(ctx, "scorer", Cursor{Next: list.Size})); len(got.Versions) != 1 {
		t.Errorf("got %+v for one model", got)
	}
	_, err := f.client.Stopped(ctx, "scorr", Cursor{})
	wantError(t, err, ErrNotFound)
	_, err = f.client.Stopped(ctx, "", Cursor{Next: list.Size + 1000})
	wantError(t, err, ErrStale)

	// laterPages shortens each page to one item, and lets a handler answer all but the first.
	laterPages := func(handle func(http.ResponseWriter, *http.Request, http.Handler)) (StoppedList, error) {
		url := f.Proxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			query := r.URL.Query()
			query.Set("limit", "1")
			if r.URL.RawQuery = query.Encode(); query.Has("cursor") {
				handle(w, r, next)
			} else {
				next.ServeHTTP(w, r)
			}
		})
		return need(NewClient(url, f.client.trust, WithToken(f.Token))).Stopped(ctx, "", Cursor{})
	}
	paged := need(laterPages(func(w http.ResponseWriter, r *http.Request, next http.Handler) { next.ServeHTTP(w, r) }))
	if len(paged.Versions) != 2 {
		t.Errorf("got %+v from short pages", paged)
	}
	cut, err := laterPages(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { io.WriteString(w, "{}") })
	if wantError(t, err, ErrMalformed); cut.Versions != nil {
		t.Errorf("got %+v with an error", cut)
	}
}
