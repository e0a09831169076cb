package tally

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

func TestWriter(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	version := need(f.alice.Register(ctx, f.adapter("scorer/1")))
	stored := func(hash []byte) (content []byte) {
		wantError(t, f.client.get(ctx, fmt.Sprintf("/v1/documents/%x", hash), &content), nil)
		return content
	}

	t.Run("documents", func(t *testing.T) {
		large := bytes.Repeat([]byte("text "), 500_000)
		model := need(f.alice.Append(ctx, newModel("large"), WithDocument("file", large)))
		if !bytes.Equal(stored(model.Event.Commitments[0].Hash), large) {
			t.Error("the large document was not stored")
		}
		if len(version.Event.Commitments) < 3 {
			t.Errorf("the registration has the commitments %v", version.Event.Commitments)
		}
		for _, commitment := range version.Event.Commitments {
			stored(commitment.Hash)
		}
	})

	t.Run("from evaluation to revocation", func(t *testing.T) {
		result := need(f.alice.Evaluate(ctx, newEvaluation("scorer/1")))
		stored(result.Event.GetEvaluationRecorded().ReportDigest)
		need(f.alice.Register(ctx, f.adapter("scorer/copy")))
		for _, name := range []string{"scorer/1", "scorer/copy"} {
			request := need(f.alice.RequestApproval(ctx, ApprovalRequest{Version: name, Environment: "production", Reason: "It is better."}))
			if got := request.Event.GetApprovalRequested().Evidence; len(got) != 1 || Hash(got[0]) != result.EventHash {
				t.Errorf("the request for %s lists %x", name, got)
			}
		}
		if review := f.Run(t, "pending", "scorer/1", "--key=bob"); !strings.Contains(review, "It is better.") || !strings.Contains(review, "-12.5") {
			t.Errorf("the review lacks the reason or a metric:\n%s", review)
		}
		f.Run(t, "approve", "scorer/1", "--key=bob")
		f.Run(t, "promote", "scorer/1", "--key=carol", "--environment=production")
		revocation := &tallypb.Event{Subject: version.Event.Subject, Payload: &tallypb.Event_VersionRevoked{VersionRevoked: &tallypb.VersionRevoked{
			ManifestRoot: version.Event.Artifacts[0].ManifestRoot, Cause: tallypb.EndCause_END_CAUSE_SAFETY,
		}}}
		f.alter(t, "/v1/dry-runs", func(r *httptest.ResponseRecorder) { r.Code = http.StatusInternalServerError })
		need(f.writer("bob").Append(ctx, revocation, WithCosigner(need(LoadKey(f.Path("carol"))), tallypb.Meaning_MEANING_APPROVE)))
		if _, status := f.Try("check", "--environment=production", "adapter"); Code(status) != ErrRevoked {
			t.Errorf("the check has status %d", status)
		}
		if revocation.Actor != "" {
			t.Error("Append changed its argument")
		}
	})

	t.Run("denials", func(t *testing.T) {
		need(f.alice.Append(ctx, newModel("twice")))
		_, err := f.alice.Append(ctx, newModel("twice"))
		wantError(t, err, ErrDenied)
		f.wantRecords(t, "model/twice", 1)
		result, err := f.writer("carol").Append(ctx, newModel("forbidden"))
		var denied *Error
		if !errors.As(err, &denied) || len(denied.FailedRules) == 0 || result.Allowed || result.Proof == nil {
			t.Errorf("got %v, %v", result, err)
		}
	})

	t.Run("P-256", func(t *testing.T) {
		f.Run(t, "keygen", "--name=alice", "--out=p256", "--type=p256")
		f.Run(t, "key", "enrol", "--principal=alice", "--public-key=p256.pub", "--with=bob")
		writer := need(f.client.NewWriter("alice", need(LoadKey(f.Path("p256")))))
		for i := range 8 { // half of all signatures have a high s
			need(writer.Append(ctx, newModel(fmt.Sprint("p", i))))
		}
	})

	t.Run("invalid requests", func(t *testing.T) {
		uses := f.key.uses.Load()
		failure := func(_ Result, err error) error { return err }
		foreign, nan, unknown := newModel("foreign"), newEvaluation("scorer/1"), f.adapter("scorer/2")
		foreign.Actor, nan.Metrics[0].Value, unknown.TrainedOn = "principal/bob", math.NaN(), []string{"none"}
		wantError(t, failure(f.alice.Append(ctx, nil)), ErrInvalid)
		wantError(t, failure(f.alice.Append(ctx, foreign)), ErrInvalid)
		wantError(t, failure(f.alice.Evaluate(ctx, nan)), ErrInvalid)
		wantError(t, failure(f.alice.Register(ctx, f.adapter("scorer"))), ErrInvalid)
		wantError(t, failure(f.alice.Register(ctx, unknown)), ErrNotFound)
		wantError(t, failure(f.alice.Register(ctx, Registration{Version: "scorer/2", Base: "tiny-llama", Dir: f.Path("sample-results")})), ErrInvalid)
		if f.key.uses.Load() != uses {
			t.Error("an invalid request was signed")
		}
		_, err := ParseKey(need(os.ReadFile(f.Path("alice.pub"))))
		wantError(t, err, ErrMalformed)
	})

	t.Run("the tables match the program", func(t *testing.T) {
		var list struct{ Events []struct{ Name string } }
		wantError(t, json.Unmarshal([]byte(f.Run(t, "events", "--json")), &list), nil)
		payloads := new(tallypb.Event).ProtoReflect().Descriptor().Oneofs().ByName("payload").Fields()
		if payloads.Len() != len(list.Events) {
			t.Errorf("tallypb has %d event types, want %d; run 'go generate'", payloads.Len(), len(list.Events))
		}
		for _, event := range list.Events {
			var want struct {
				Payload string
				Meaning string `json:"actor_signs_as"`
				Head    bool   `json:"expected_head"`
			}
			wantError(t, json.Unmarshal([]byte(f.Run(t, "events", "describe", event.Name, "--json")), &want), nil)
			got := envelopes[want.Payload]
			if cmp.Or(got.meaning, tallypb.Meaning_MEANING_AUTHOR).String() != "MEANING_"+strings.ToUpper(want.Meaning) || got.head != want.Head {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	})
}

func TestWriterWithLyingServer(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	need(f.alice.Register(ctx, f.adapter("scorer/1")))
	other := need(f.alice.Evaluate(ctx, newEvaluation("scorer/1")))
	errUnsent := errors.New("not sent")
	now := time.Now()
	f.client.now = func() time.Time { return now }

	// signedRequest returns what RequestApproval signs, without its random id.
	signedRequest := func() (event *tallypb.Event) {
		uses := f.key.uses.Load()
		_, err := f.alice.RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"}, BeforeSend(func(s *SignedEvent) error {
			event = new(tallypb.Event)
			wantError(t, proto.Unmarshal(s.batch.Events[0], event), nil)
			event.EventId = nil
			return errUnsent
		}))
		if err != errUnsent && f.key.uses.Load() != uses {
			t.Errorf("the key was used despite %v", err)
		}
		return event
	}

	t.Run("no field of a draft is signed unverified", func(t *testing.T) {
		honest := signedRequest()
		drafts := map[string][]byte{}
		for path, variant := range variants(honest) {
			if variant.GetApprovalRequested() != nil || path == "approval_granted.set" { // one other type
				drafts[path] = need(proto.Marshal(variant))
				drafts["repeated "+path] = slices.Concat(need(proto.Marshal(honest)), drafts[path])
			}
		}
		foreign, result := proto.CloneOf(honest), need(f.alice.Evaluate(ctx, newEvaluation("assistant/1")))
		foreign.GetApprovalRequested().Evidence[0] = result.EventHash[:]
		drafts["another version's result"] = need(proto.Marshal(foreign))
		for path, draft := range drafts {
			f.replace(t, "/v1/drafts", need(json.Marshal(map[string][]byte{"event": draft})))
			want := honest
			if path == "approval_requested.evidence.cleared" { // a server can omit results
				want = variants(honest)[path]
			}
			if got := signedRequest(); got != nil && !proto.Equal(got, want) {
				t.Errorf("%s: signed %v", path, got)
			}
		}
	})

	t.Run("another registration", func(t *testing.T) {
		foreign := need(f.client.registration(ctx, "model/assistant/version/1"))
		f.replace(t, "/v1/receipts/", foreign.proof)
		if got := signedRequest(); got != nil {
			t.Errorf("signed %v", got)
		}
		f.change.Store(nil)
		var page []byte
		wantError(t, f.client.get(ctx, "/v1/records?type=version.registered&subject=model/assistant", &page), nil)
		f.replace(t, "/v1/records", bytes.ReplaceAll(page, []byte("assistant"), []byte("scorer")))
		_, err := f.alice.Evaluate(ctx, newEvaluation("scorer/1"))
		wantError(t, err, ErrProof)
	})

	t.Run("another head", func(t *testing.T) {
		f.replace(t, "/v1/subjects", fmt.Appendf(nil, `{"index": %d}`, other.Index))
		_, err := f.client.head(ctx, "model/assistant/version/1")
		wantError(t, err, ErrMismatch)
	})

	t.Run("false receipts", func(t *testing.T) {
		var signed *SignedEvent
		own := need(f.alice.Append(ctx, newModel("own"), BeforeSend(func(s *SignedEvent) error { signed = s; return nil })))
		unsigned, _, _ := strings.Cut(string(own.Proof), "\u2014")
		for _, receipt := range []string{"", string(other.Proof), unsigned, strings.Replace(string(own.Proof), "\nindex ", "\nindex 1", 1)} {
			f.replace(t, "/v1/batches", fmt.Appendf(nil, `{"outcomes": [{"verdict": "allow", "receipt": %q}]}`, receipt))
			if result, err := f.client.Submit(ctx, signed); !errors.As(err, new(*PendingError)) || result.Allowed {
				t.Errorf("got %v for the receipt %q", err, receipt)
			}
		}
	})

	t.Run("a denial as a success", func(t *testing.T) {
		f.alter(t, "/v1/batches", func(r *httptest.ResponseRecorder) {
			r.Code, r.Body = http.StatusOK, bytes.NewBufferString(strings.ReplaceAll(r.Body.String(), `"deny"`, `"allow"`))
		})
		_, err := f.writer("carol").Append(ctx, newModel("forbidden"))
		wantError(t, err, ErrDenied)
	})

	t.Run("lost replies", func(t *testing.T) {
		var replies atomic.Int32
		f.alter(t, "/v1/batches", func(*httptest.ResponseRecorder) {
			if replies.Add(1) <= maxAttempts+2 {
				panic(http.ErrAbortHandler)
			}
		})
		_, err := f.alice.Append(ctx, newModel("lost"), WithDocument("comment", []byte("text")))
		var pending *PendingError
		if !errors.As(err, &pending) {
			t.Fatal(err)
		}
		var restored SignedEvent
		wantError(t, json.Unmarshal(need(json.Marshal(pending.Event)), &restored), nil)
		need(f.client.Submit(ctx, &restored))
		f.wantRecords(t, "model/lost", 1)
	})
}
