package tally

import (
	"context"
	"crypto"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

// writeFolder creates a folder in the sandbox, whose files contain their own names.
func (f *fixture) writeFolder(name string, files ...string) string {
	for _, file := range files {
		need(0, os.MkdirAll(f.Path(name), 0o755))
		need(0, os.WriteFile(f.Path(name, file), []byte("the text of "+file), 0o644))
	}
	return f.Path(name)
}

func shards(from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprintf("shard-%d.csv", i))
	}
	return names
}

// sameAsCommand has a call sign its event without sending it, and compares that event with the
// one that the command then records.
func (f *fixture) sameAsCommand(t *testing.T, command string, call func(...WriteOption) (Result, error)) *tallypb.Event {
	t.Helper()
	got, unsent := new(tallypb.Event), errors.New("unsent")
	_, err := call(BeforeSend(func(signed *SignedEvent) error {
		return errors.Join(unsent, proto.Unmarshal(signed.batch.Events[0], got))
	}))
	if !errors.Is(err, unsent) {
		t.Fatalf("%s: %v", command, err)
	}
	f.Run(t, strings.Fields(command)...)
	var want *tallypb.Event
	for p, err := range f.client.search(t.Context(), got.Subject, eventType(got), func(Record) bool { return true }) {
		want = need(p, err).Event
	}
	for _, event := range []*tallypb.Event{got, want} {
		event.EventId, event.ClaimedTimeMs = nil, 0
		for _, commitment := range event.Commitments {
			commitment.Hash = nil // the salts differ
		}
		if event.GetDatasetRegistered() != nil {
			event.ExpectedHead = nil
		}
	}
	if !proto.Equal(got, want) {
		t.Errorf("%s:\n got %v\nwant %v", command, got, want)
	}
	return got
}

func eventType(event *tallypb.Event) string {
	name := payloadName(event)
	if name == "base_model_registered" || name == "base_model_status" {
		return strings.Replace(name, "model_", "model.", 1)
	}
	return strings.Replace(name, "_", ".", 1)
}

func bind[R any](t *testing.T, method func(ctx context.Context, r R, opts ...WriteOption) (Result, error), request R, more ...WriteOption) func(...WriteOption) (Result, error) {
	return func(opts ...WriteOption) (Result, error) {
		return method(t.Context(), request, append(opts, more...)...)
	}
}

func TestCallsRecordTheEventsOfTheCommands(t *testing.T) {
	f := newFixture(t)
	alice, bob, carol := f.alice, f.writer("bob"), f.writer("carol")
	withCarol := WithCosigner(need(LoadKey(f.Path("carol"))), tallypb.Meaning_MEANING_APPROVE)
	safety := tallypb.QuarantineCause_QUARANTINE_CAUSE_SAFETY

	f.writeFolder("prompts", "system.txt")
	f.writeFolder("data", "a.csv", "README.md", ".DS_Store")
	for _, name := range []string{"adapter", "base", "data"} {
		if root := need(ManifestRoot(t.Context(), f.Path(name))); !strings.Contains(f.Run(t, "adapter", "root", name), root.String()) {
			t.Errorf("the command has another root of %s than %v", name, root)
		}
	}
	_, err := ManifestRoot(t.Context(), f.Path("missing"))
	wantError(t, err, ErrNotFound)

	f.sameAsCommand(t, "model create ranker --owner=alice --risk-tier=low",
		bind(t, alice.CreateModel, Model{Model: "ranker", Owner: "alice", RiskTier: tallypb.RiskTier_RISK_TIER_LOW}))
	f.sameAsCommand(t, "base register second --name=acme/tiny --revision=v2 --source=hub --licence=mit base",
		bind(t, alice.RegisterBase, BaseRegistration{Base: "second", Dir: f.Path("base"), HubID: "acme/tiny@v2", Source: "hub", Licence: "mit"}))
	f.sameAsCommand(t, "dataset register loans --licence=mit --data-class=personal --name=Loans --source=s3 --revision=1 --derived-from=base/tiny-llama data",
		bind(t, alice.RegisterDataset, DatasetRegistration{Dataset: "loans", Dir: f.Path("data"), Licence: "mit", Name: "Loans", Source: "s3",
			Revision: "1", Class: tallypb.DataClass_DATA_CLASS_PERSONAL, DerivedFrom: []string{"base/tiny-llama"}}))

	f.Run(t, "register", "scorer/1", "--base=tiny-llama", "--kind=distilled", "adapter")
	f.sameAsCommand(t, "register scorer/2 --converts=scorer/1 adapter",
		bind(t, alice.Register, Registration{Version: "scorer/2", Converts: "scorer/1", Dir: f.Path("adapter")}))
	for i, weights := range []string{"scorer/1", "tiny-llama"} {
		version := fmt.Sprint("ranker/", i)
		f.sameAsCommand(t, "register "+version+" --prompts-for="+weights+" --trained-on=loans prompts",
			bind(t, alice.Register, Registration{Version: version, PromptsFor: weights, TrainedOn: []string{"loans"}, Dir: f.Path("prompts")}))
	}

	for range 2 { // the second round renews the approval
		f.Run(t, "request", "scorer/1", "--environment=production")
		f.sameAsCommand(t, "approve scorer/1 --key=bob --comment=fine",
			bind(t, bob.Approve, Vote{Version: "scorer/1", Environment: "production", Comment: "fine"}))
		f.sameAsCommand(t, "promote scorer/1 --key=carol --environment=production",
			bind(t, carol.Promote, Promotion{Version: "scorer/1", Environment: "production"}, Once()))
	}
	if !need(carol.Promote(t.Context(), Promotion{Version: "scorer/1", Environment: "production"}, Once())).Repeated {
		t.Error("the promotion was not found")
	}

	// No stop needs a dry run or a draft.
	f.alter(t, "/v1/dry-runs", func(response *httptest.ResponseRecorder) { response.Code = http.StatusInternalServerError })
	f.Run(t, "incident", "open", "i-1", "--key=bob", "--severity=high", "--kind=discrimination", "--about=model/scorer")
	f.sameAsCommand(t, "withdraw scorer/1 --key=bob --approval --environment=production",
		bind(t, bob.WithdrawApproval, ApprovalWithdrawal{Version: "scorer/1", Environment: "production"}))
	f.sameAsCommand(t, "quarantine scorer/1 --key=bob --cause=safety --incident=I-1 --comment=why",
		bind(t, bob.Quarantine, Quarantine{Version: "scorer/1", Cause: safety, Incident: "I-1", Comment: "why"}))
	f.sameAsCommand(t, "retire scorer/2 --cause=age",
		bind(t, alice.Retire, Retirement{Version: "scorer/2", Cause: tallypb.EndCause_END_CAUSE_AGE}))
	f.sameAsCommand(t, "revoke scorer/1 --key=bob --with=carol --cause=safety --incident=unknown",
		bind(t, bob.Revoke, Revocation{Version: "scorer/1", Cause: tallypb.EndCause_END_CAUSE_SAFETY, Incident: "unknown"}, withCarol))
	f.sameAsCommand(t, "dataset quarantine loans --cause=safety --incident=i-1",
		bind(t, alice.QuarantineDataset, DatasetQuarantine{Dataset: "loans", Cause: safety, Incident: "i-1"}))
	f.sameAsCommand(t, "dataset withdraw loans --scope=part --records-count=3 --effective=2026-03-01T12:00Z",
		bind(t, alice.WithdrawDataset, DatasetWithdrawal{Dataset: "loans", Scope: tallypb.ConsentScope_CONSENT_SCOPE_PART, Records: 3,
			Effective: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}))
	f.Run(t, "role", "grant", "carol", "--role=author", "--scope=base", "--with=bob")
	f.sameAsCommand(t, "quarantine base/second --cause=safety --incident=i-1",
		bind(t, alice.QuarantineBase, BaseQuarantine{Base: "second", Cause: safety, Incident: "i-1"}))
	f.sameAsCommand(t, "base status second --with=carol --status=revoked --advisory=data/a.csv",
		bind(t, alice.RevokeBase, BaseRevocation{Base: "second", Advisory: []byte("the text of a.csv")}, withCarol))
}

// alterDrafts changes the event in each of the server's drafts.
func (f *fixture) alterDrafts(t *testing.T, change func(*tallypb.Event)) {
	f.alter(t, "/v1/dry-runs/drafts", func(response *httptest.ResponseRecorder) {
		var body struct{ Event []byte }
		event := new(tallypb.Event)
		need(0, json.Unmarshal(response.Body.Bytes(), &body))
		need(0, proto.Unmarshal(body.Event, event))
		change(event)
		body.Event = need(proto.Marshal(event))
		response.Body.Reset()
		response.Body.Write(need(json.Marshal(body)))
	})
}

func TestDatasetsAreLinkedAsByTheCommand(t *testing.T) {
	f := newFixture(t)
	data := func(name string, files ...string) DatasetRegistration {
		return DatasetRegistration{Dataset: name, Dir: f.writeFolder(name, files...)}
	}
	compare := func(r DatasetRegistration) *tallypb.DatasetRegistered {
		t.Helper()
		return f.sameAsCommand(t, "dataset register "+r.Dataset+" "+r.Dir, bind(t, f.alice.RegisterDataset, r)).GetDatasetRegistered()
	}
	large := data("large", shards(0, 150)...)
	large.Licence = "mit"
	listed := need(f.alice.RegisterDataset(t.Context(), large, Once())).Event.Artifacts[0].Aliases
	unlisted := slices.DeleteFunc(shards(0, 150), func(name string) bool {
		return slices.ContainsFunc(listed, func(a *tallypb.Alias) bool { return asHash(a.Digest) == sha256.Sum256([]byte("the text of "+name)) })
	})
	mixture, split := data("mixture", unlisted[0], "other.csv"), data("split", unlisted[1:70]...)
	if got := compare(mixture).SharesFilesWith; !slices.Equal(got, []string{"dataset/large"}) {
		t.Errorf("the mixture shares files with %v", got)
	}
	if got := compare(split); len(got.DerivedFrom) > 0 || got.Licence != "mit" {
		t.Errorf("the split is derived from %v, and has the licence %q", got.DerivedFrom, got.Licence)
	}
	clean := data("clean", "train.csv", "test.csv")
	clean.Licence, clean.DerivedFrom = "mit", []string{"large"}
	need(f.alice.RegisterDataset(t.Context(), clean))
	if got := compare(data("train", "train.csv")).DerivedFrom; !slices.Equal(got, []string{"dataset/clean"}) {
		t.Errorf("the split of a derived data set is derived from %v", got)
	}
	compare(DatasetRegistration{Dataset: "one", Dir: f.Path("mixture", "other.csv")})
	compare(data("apart", "apart.csv", "README.md"))

	for _, r := range []DatasetRegistration{large, mixture, split} {
		if !need(f.alice.RegisterDataset(t.Context(), r, Once())).Repeated {
			t.Errorf("%s was not found", r.Dataset)
		}
	}
	split.Licence = "isc"
	_, err := f.alice.RegisterDataset(t.Context(), split, Once())
	wantError(t, err, ErrConflict)

	need(f.alice.RegisterDataset(t.Context(), data("apart2", "apart.csv")))
	filtered := data("filtered", "filtered.csv")
	filtered.SharesFilesWith = []string{"apart"}
	named := need(f.alice.RegisterDataset(t.Context(), filtered)).Event.GetDatasetRegistered().SharesFilesWith
	if !slices.Equal(named, []string{"dataset/apart", "dataset/apart2"}) {
		t.Errorf("the other name is missing from %v", named)
	}

	// The first draft has an outdated head, as if another large data set had overtaken it.
	drafts := 0
	f.alterDrafts(t, func(e *tallypb.Event) {
		if drafts++; drafts == 1 {
			e.ExpectedHead = e.LedgerId
		}
	})
	raced := need(f.alice.RegisterDataset(t.Context(), data("raced", shards(200, 270)...)))
	if drafts != 2 || len(raced.Event.ExpectedHead) == 0 {
		t.Errorf("the race was not noticed in %d drafts", drafts)
	}

	signatures, fresh := f.key.uses.Load(), data("fresh", "x.csv", "y.csv")
	for _, lie := range []func(*tallypb.Event){
		func(e *tallypb.Event) { e.GetDatasetRegistered().SharesFilesWith = []string{"dataset/apart"} },
		func(e *tallypb.Event) { e.GetDatasetRegistered().SharesFilesWith = []string{"dataset/large"} },
		func(e *tallypb.Event) { e.Artifacts[0].Aliases = listed },
	} {
		f.alterDrafts(t, lie)
		_, err := f.alice.RegisterDataset(t.Context(), fresh)
		wantError(t, err, ErrMismatch)
	}
	if f.key.uses.Load() != signatures {
		t.Error("a false draft was signed")
	}

	// One common file makes an overlap, but no source.
	f.alter(t, "/v1/dry-runs/drafts", func(response *httptest.ResponseRecorder) {
		var body map[string]any
		need(0, json.Unmarshal(response.Body.Bytes(), &body))
		body["sources"] = []string{"dataset/large"}
		response.Body.Reset()
		response.Body.Write(need(json.Marshal(body)))
	})
	result := need(f.alice.RegisterDataset(t.Context(), data("partial", unlisted[80], "z.csv")))
	if got := result.Event.GetDatasetRegistered(); len(got.DerivedFrom) > 0 || len(got.SharesFilesWith) == 0 {
		t.Errorf("recorded %v", got)
	}
	wantNote(t, result.Notes, "dataset/large", "not declared")
}

func TestVotesAndCosignaturesAreCompared(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	bob, carol := f.writer("bob"), f.writer("carol")
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	vote := Vote{Version: "scorer/1", Environment: "production"}
	_, err := bob.Approve(ctx, vote)
	wantError(t, err, ErrNotFound)
	_, err = bob.WithdrawApproval(ctx, ApprovalWithdrawal{Version: "scorer/1", Environment: "production"})
	wantError(t, err, ErrNotFound)
	vote.Request = need(f.alice.RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"})).EventHash
	need(bob.Approve(ctx, vote))

	var foreign *tallypb.StageTransitioned
	for p, err := range f.client.search(ctx, "model/assistant/version/1", "stage.transitioned", func(Record) bool { return true }) {
		foreign = need(p, err).Event.GetStageTransitioned()
	}
	f.alterDrafts(t, func(e *tallypb.Event) { e.GetApprovalGranted().Request = foreign.Request })
	_, err = bob.Approve(ctx, Vote{Version: "scorer/1", Environment: "production"})
	wantError(t, err, ErrMismatch)
	for _, lie := range []func(*tallypb.StageTransitioned){
		func(p *tallypb.StageTransitioned) { p.Request = foreign.Request },
		func(p *tallypb.StageTransitioned) { p.Approvals = foreign.Approvals },
		func(p *tallypb.StageTransitioned) { p.PolicyDigest = foreign.Request },
	} {
		f.alterDrafts(t, func(e *tallypb.Event) { lie(e.GetStageTransitioned()) })
		_, err = carol.Promote(ctx, Promotion{Version: "scorer/1", Environment: "production"})
		wantError(t, err, ErrMismatch)
	}
	f.change.Store(nil)
	promotion := Promotion{Version: "scorer/1", Environment: "production", Request: vote.Request}
	for _, repeated := range []bool{false, true} {
		if need(carol.Promote(ctx, promotion, Once())).Repeated != repeated {
			t.Errorf("Repeated is not %v", repeated)
		}
	}

	public := need(ParsePublicKey(need(os.ReadFile(f.Path("carol.pub")))))
	revocation := Revocation{Version: "scorer/1", Cause: tallypb.EndCause_END_CAUSE_SAFETY, Comment: "unsafe"}
	_, err = bob.Revoke(ctx, revocation, AwaitCosigner(public, tallypb.Meaning_MEANING_APPROVE))
	var waiting *CosignError
	if !errors.As(err, &waiting) {
		t.Fatal(err)
	}
	received := new(SignedEvent)
	need(0, json.Unmarshal(need(json.Marshal(waiting.Event)), received))
	_, err = f.client.Submit(ctx, received)
	wantError(t, err, ErrSigners)
	_, err = f.alice.Revoke(ctx, revocation, Cosign(received))
	wantError(t, err, ErrSigners)
	_, err = carol.Revoke(ctx, Revocation{Version: "assistant/1", Cause: revocation.Cause}, Cosign(received))
	wantError(t, err, ErrMismatch)
	_, err = carol.Revoke(ctx, Revocation{Version: "scorer/1", Cause: tallypb.EndCause_END_CAUSE_AGE}, Cosign(received))
	wantError(t, err, ErrMismatch)
	_, err = carol.Retire(ctx, Retirement{Version: "scorer/1", Cause: revocation.Cause}, Cosign(received))
	wantError(t, err, ErrMismatch)
	need(carol.Revoke(ctx, revocation, Cosign(received), DryRun()))
	f.wantRecords(t, "model/scorer/version/1", 5) // the last is the quarantine
	for range 2 {
		if result := need(carol.Revoke(ctx, revocation, Cosign(received))); result.EventHash != received.Hash() {
			t.Error("another event was recorded")
		}
	}
	f.wantRecords(t, "model/scorer/version/1", 6)
}

func TestPublicKeysAreThoseOfTheirSecretKeys(t *testing.T) {
	f := &fixture{Ledger: tallytest.Start(t)}
	f.Run(t, "keygen", "--name=p", "--type=p256", "--out=p256")
	for _, name := range []string{f.Path("bob"), f.Path("p256")} {
		public := need(ParsePublicKey(need(os.ReadFile(name + ".pub"))))
		if !public.(interface{ Equal(crypto.PublicKey) bool }).Equal(need(LoadKey(name)).Public()) {
			t.Errorf("%s has another public key", filepath.Base(name))
		}
		_, err := ParsePublicKey(need(os.ReadFile(name)))
		wantError(t, err, ErrMalformed)
	}
}
