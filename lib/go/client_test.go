package tally

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

func TestClientFailures(t *testing.T) {
	l := tallytest.Start(t)
	q := Question{Endpoint: "chat", Version: "assistant/1", NoFiles: true}
	for _, response := range []struct {
		name   string
		status int
		body   string
		want   Code
	}{
		{"login page", 200, "<html>", ErrMalformed},
		{"no answer", 200, `{"allowed": true}`, ErrMalformed},
		{"too large", 200, strings.Repeat(" ", maxResponseSize+1), ErrTooLarge},
		{"redirect", 307, "", ErrIO},
		{"problem without a code", 422, `{"code": 0}`, ErrIO},
		{"busy proxy", 503, "later", ErrBusy},
	} {
		t.Run(response.name, func(t *testing.T) {
			url := l.Proxy(t, func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
				w.Header().Set("Location", l.URL+r.URL.Path)
				w.WriteHeader(response.status)
				io.WriteString(w, response.body)
			})
			expectCheck(t, checker(t, l, url), q, response.want)
		})
	}
	t.Run("wrong token", func(t *testing.T) {
		c := checker(t, l, l.URL)
		WithToken("tally_wrong")(c)
		expectCheck(t, c, q, ErrAccess)
	})
	t.Run("cancellation", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		returned := make(chan struct{})
		defer close(returned)
		url := l.Proxy(t, func(http.ResponseWriter, *http.Request, http.Handler) {
			cancel()
			<-returned
		})
		if _, err := checker(t, l, url).Check(ctx, q); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the context's error", err)
		}
	})
	t.Run("arguments", func(t *testing.T) {
		c := checker(t, l, l.URL+"/v1/")
		expectCheck(t, c, q, 0)
		for url, trust := range map[string]*Trust{
			"": c.trust, "tls+tcp://127.0.0.1:7500": c.trust, l.URL + "?a": c.trust, l.URL: nil, l.URL + "/": {},
		} {
			if _, err := NewClient(url, trust); !errors.Is(err, ErrInvalid) {
				t.Errorf("NewClient(%q): %v", url, err)
			}
		}
		for name, want := range map[string]Code{"missing": ErrNotFound, "policy.yaml": ErrMalformed} {
			if _, err := LoadTrust(t.Context(), l.Path(name)); !errors.Is(err, want) {
				t.Errorf("LoadTrust(%q): %v", name, err)
			}
		}
	})
}
