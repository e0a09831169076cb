package tally

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

// replayTo makes c receive an earlier yes for its checks.
func replayTo(t *testing.T, c *Client, q Question, old Answer, want Code) {
	t.Helper()
	defer func(url string) { c.url = url }(c.url)
	c.url = claim(t, 0, old.Root, old.Proof)
	expectCheck(t, c, q, want)
}

// followTo reads the log up to the first record that is found.
func followTo(t *testing.T, c *Client, found func(Record) bool) Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for record, err := range c.Follow(ctx, Cursor{}) {
		if err != nil {
			t.Fatal(err)
		}
		if found(record) {
			return record
		}
	}
	panic("Follow ended without an error")
}

func TestNoClientGoesBackInTime(t *testing.T) {
	l := tallytest.Start(t)
	fresh := func(edits ...string) *Client { return checker(t, l, l.URL, edits...) }
	for _, name := range []string{"one", "copy"} {
		writeWeights(t, l, name, "the same weights")
		l.Run(t, "register", "scorer/"+name, "--base=tiny-llama", name)
		approveVersion(t, l, "scorer/"+name)
	}
	one := Question{Environment: "production", Dir: l.Path("one")}
	byName := Question{Environment: "production", Version: "scorer/one", NoFiles: true}
	twin := Question{Environment: "production", Dir: l.Path("copy")}
	other := Question{Environment: "production", Version: "assistant/1", NoFiles: true}
	old := map[Question]Answer{}
	for _, q := range []Question{one, byName, twin, other} {
		old[q] = expectCheck(t, fresh(), q, 0)
	}
	expectOnlyOther := func(t *testing.T, c *Client) {
		t.Helper()
		for q, yes := range old {
			replayTo(t, c, q, yes, map[bool]Code{false: ErrStale}[q == other])
		}
	}

	// The stop is verified while this client's check waits for its response.
	writer := fresh()
	root := old[one].Root
	var stop Result
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if stop.Proof == nil {
			sender := &Client{url: l.URL, trust: writer.trust, token: writer.token, now: time.Now}
			var err error
			stop, err = need(sender.NewWriter("bob", need(LoadKey(l.Path("bob"))))).Append(r.Context(), &tallypb.Event{
				Subject: old[one].Version,
				Payload: &tallypb.Event_VersionQuarantined{VersionQuarantined: &tallypb.VersionQuarantined{
					ManifestRoot: root[:], Cause: tallypb.QuarantineCause(1),
				}},
			})
			if err != nil {
				t.Error(err)
			}
		}
		response := need(http.Get(claim(t, 0, old[one].Root, old[one].Proof)))
		defer response.Body.Close()
		need(io.Copy(w, response.Body))
	}))
	defer server.Close()
	writer.url = server.URL
	expectCheck(t, writer, one, ErrStale)

	t.Run("its own write", func(t *testing.T) { expectOnlyOther(t, writer) })
	t.Run("a record", func(t *testing.T) {
		c := fresh()
		need(c.Record(t.Context(), stop.Index))
		expectOnlyOther(t, c)
	})
	t.Run("a saved receipt", func(t *testing.T) {
		trust := need(LoadTrust(t.Context(), l.TrustFile))
		c := need(NewClient(l.URL, trust))
		need(trust.VerifyReceipt(t.Context(), stop.Proof))
		expectOnlyOther(t, c)
		need(trust.VerifyStatus(t.Context(), old[one].Proof, one, time.Hour))
	})
	t.Run("the log", func(t *testing.T) {
		c := fresh()
		followTo(t, c, func(r Record) bool { return r.Index == stop.Index })
		expectOnlyOther(t, c)
	})
	t.Run("a check, with witnessed proofs that lag", func(t *testing.T) {
		vkey, _ := cosignOutside(old[one].Proof, time.Now())
		c := fresh("quorum members", "witness outside "+vkey+"\ngroup both 2 members outside\nquorum both")
		no := expectCheck(t, fresh(), one, ErrBlocked)
		_, proof := cosignOutside(no.Proof, time.Now())
		c.url = claim(t, ErrBlocked, no.Root, proof)
		expectCheck(t, c, one, ErrBlocked)
		for q, yes := range old {
			_, yes.Proof = cosignOutside(yes.Proof, time.Now())
			replayTo(t, c, q, yes, map[bool]Code{false: ErrStale}[q == other])
		}
	})
	t.Run("a later witnessed yes", func(t *testing.T) {
		vkey, earlier := cosignOutside(old[one].Proof, time.Now())
		c := fresh("quorum members", "witness outside "+vkey+"\ngroup both 2 members outside\nquorum both")
		later := expectCheck(t, fresh(), other, 0)
		_, later.Proof = cosignOutside(later.Proof, time.Now())
		replayTo(t, c, other, later, 0)
		replayTo(t, c, one, Answer{Root: root, Proof: earlier}, ErrStale)
	})
	t.Run("an unverified claim", func(t *testing.T) {
		c := checker(t, l, claim(t, ErrRevoked, old[one].Root, nil))
		expectCheck(t, c, one, ErrRevoked)
		if _, err := c.trust.VerifyReceipt(t.Context(), stop.Proof[:len(stop.Proof)/2]); err == nil {
			t.Error("half a receipt is valid")
		}
		replayTo(t, c, one, old[one], 0)
	})
	t.Run("a release", func(t *testing.T) {
		l.Run(t, "release", "scorer/one", "--report="+l.TrustFile, "--key=bob", "--with=carol")
		writer.url = l.URL
		expectCheck(t, writer, one, 0)
	})
	t.Run("a stop of the base", func(t *testing.T) {
		l.Run(t, "base", "status", "tiny-llama", "--status=revoked", "--with=bob")
		c := fresh()
		followTo(t, c, func(r Record) bool { return r.Event.GetBaseModelStatus() != nil })
		replayTo(t, c, other, old[other], ErrStale)
	})
	t.Run("a shorter age", func(t *testing.T) {
		trust, url := fresh().trust, claim(t, 0, old[other].Root, old[other].Proof)
		c := need(NewClient(url, trust, WithMaxProofAge(time.Minute)))
		for age, want := range map[time.Duration]Code{59 * time.Second: 0, 61 * time.Second: ErrStale} {
			c.now = func() time.Time { return old[other].AsOf.Add(age) }
			expectCheck(t, c, other, want)
		}
		for _, age := range []time.Duration{-time.Minute, 0, 11 * time.Minute} {
			if _, err := NewClient(url, trust, WithMaxProofAge(age)); exitStatus(err) != ErrInvalid {
				t.Errorf("the age %v gives %v", age, err)
			}
		}
	})
}

func TestFullStopMemoryForgetsNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	stops := make([]mark, 8*stopCounters)
	for i := range stops {
		stops[i] = mark{random.Uint64(), position{Size: uint64(i + 1)}}
	}
	var memory stopMemory
	memory.add(stops)
	for _, stop := range stops {
		if stop.Size--; !memory.refuses(stop) {
			t.Fatalf("forgot %v", stop)
		}
	}
	if memory.refuses(mark{stops[0].Key, position{Size: uint64(len(stops))}}) {
		t.Error("refused the newest proof")
	}
	recovered := mark{stops[0].Key, position{RecoveredMS: 7, Size: 1}}
	if memory.refuses(recovered) {
		t.Error("refused the recovered ledger")
	}
	memory.add([]mark{{1, position{RecoveredMS: 7, Size: 5}}, stops[0]})
	if memory.refuses(recovered) || !memory.refuses(mark{2, position{Size: 1 << 40}}) {
		t.Error("the lost history still counts")
	}
}
