package tally

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"tally.example/tally.git/lib/go/tallypb"
)

func TestNamedAuthors(t *testing.T) {
	r := Registration{Authors: []string{"carol", "principal/bob", "bob"}}
	if got := need(r.namedAuthors(levelAuthors)); !slices.Equal(got, []string{"principal/bob", "principal/carol"}) {
		t.Errorf("the authors are %v", got)
	}
	_, err := r.namedAuthors(levelAuthors - 1)
	wantError(t, err, ErrLevel)
	_, err = Registration{Authors: []string{""}}.namedAuthors(levelAuthors)
	wantError(t, err, ErrInvalid)
	_, err = Registration{}.namedAuthors(levelAuthors - 1)
	wantError(t, err, nil)
}

func TestOnceDropsNoAuthor(t *testing.T) {
	version := func(authors ...string) *tallypb.Event {
		return &tallypb.Event{Payload: &tallypb.Event_VersionRegistered{VersionRegistered: &tallypb.VersionRegistered{Authors: authors}}}
	}
	run := func(authors ...string) *tallypb.Event {
		return &tallypb.Event{Payload: &tallypb.Event_RunStarted{RunStarted: &tallypb.RunStarted{Authors: authors}}}
	}
	for _, event := range []func(...string) *tallypb.Event{version, run} {
		recorded := event("principal/bob", "principal/carol")
		for wanted, want := range map[*tallypb.Event]string{
			event():                                 "",
			event("principal/bob"):                  "",
			event("principal/bob", "principal/dan"): "another value of 'authors'",
		} {
			if got := difference(recorded, withDerived(wanted, recorded)); got != want {
				t.Errorf("%v: the difference is %q", wanted, got)
			}
		}
	}
}

func TestNamedAuthorsReachTheLedger(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	registration := f.adapter("scorer/1")
	registration.Authors = []string{"nobody"}
	_, err := f.alice.Register(ctx, registration)
	wantError(t, err, ErrDenied)

	registration.Authors = []string{"bob"}
	need(f.alice.Register(ctx, registration))
	if shown := f.Run(t, "show", "scorer/1", "--json"); !strings.Contains(shown, `"named_by": "principal/alice"`) {
		t.Errorf("the version has no named author: %s", shown)
	}
}

func TestTheTrainerStaysAnAuthor(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	registration := f.adapter("scorer/1")
	settings := filepath.Join(registration.Dir, "adapter_config.json")
	f.Run(t, "run", "start", "scorer/r", "--key=bob", "--base=tiny-llama", "--method=lora", "--hyper-parameters="+settings)
	f.Run(t, "run", "complete", "scorer/r", "--key=bob", "--output-root="+registration.Dir, "--flop=1e9")
	if err := os.WriteFile(filepath.Join(registration.Dir, "CARD.md"), []byte("# Model card"), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		result := need(f.alice.Register(ctx, registration, Once()))
		if got := result.Event.GetVersionRegistered().Authors; !slices.Equal(got, []string{"principal/bob"}) {
			t.Errorf("the authors are %v", got)
		}
	}
}
