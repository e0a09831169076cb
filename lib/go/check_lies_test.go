package tally

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

// expectCheck requires one of the codes, of which 0 is a yes.
func expectCheck(t *testing.T, c *Client, q Question, want ...Code) Answer {
	t.Helper()
	answer, err := c.Check(t.Context(), q)
	if !slices.Contains(want, exitStatus(err)) || answer.Approved() != (err == nil) {
		t.Errorf("%v: got %d (%v), want %d", checkArguments(q), exitStatus(err), err, want)
	}
	if err != nil && !errors.Is(err, ErrMayNotRun) && !reflect.DeepEqual(answer, Answer{}) {
		t.Errorf("%v comes with the answer %q", err, answer.Why)
	}
	return answer
}

// changeQuestion starts a server that answers another question. A nil removes a member.
func changeQuestion(t *testing.T, l *tallytest.Ledger, changes map[string]any) string {
	return l.Proxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		var question map[string]any
		json.NewDecoder(r.Body).Decode(&question)
		maps.Copy(question, changes)
		maps.DeleteFunc(question, func(_ string, value any) bool { return value == nil })
		body, _ := json.Marshal(question)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		next.ServeHTTP(w, r)
	})
}

// claim starts a server that always gives this status and proof, with false details.
func claim(t *testing.T, status Code, root Hash, proof []byte) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{
			"allowed": true, "verified": true, "proof": string(proof),
			"answer": map[string]any{
				"status": status, "approved": true, "verified": true, "manifest_root": root, "cause": nil,
				"version": "model/false/version/1", "environment": "false", "approvers": []string{"false"},
			},
		})
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// cosignOutside returns the key of an outside witness, and the proof with its cosignature.
func cosignOutside(proof []byte, at time.Time) (vkey string, cosigned []byte) {
	const name = "witness.example"
	encode := base64.StdEncoding.EncodeToString
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := append([]byte{4}, key.Public().(ed25519.PublicKey)...)
	id := sha256.Sum256(fmt.Appendf(nil, "%s\n%s", name, public))
	checkpoint := strings.Split(string(proof), "\n\n")[1]
	signature := ed25519.Sign(key, fmt.Appendf(nil, "cosignature/v1\ntime %d\n%s\n", at.Unix(), checkpoint))
	line := slices.Concat(id[:4], binary.BigEndian.AppendUint64(nil, uint64(at.Unix())), signature)
	return fmt.Sprintf("%s+%x+%s", name, id[:4], encode(public)),
		fmt.Appendf(nil, "%s— %s %s\n", proof, name, encode(line))
}

func TestCheckAgainstLyingServer(t *testing.T) {
	l := tallytest.Start(t)
	honest := checker(t, l, l.URL)
	l.Run(t, "register", "scorer/1", "--base=tiny-llama", "adapter")
	q := Question{Environment: "production", Version: "assistant/1", NoFiles: true}
	yes := expectCheck(t, honest, q, 0)
	replay := claim(t, 0, yes.Root, yes.Proof)

	t.Run("false details", func(t *testing.T) {
		if got := expectCheck(t, checker(t, l, replay), q, 0); !reflect.DeepEqual(got, yes) {
			t.Errorf("the server changed the answer to %+v", got)
		}
	})
	t.Run("another question", func(t *testing.T) {
		c := checker(t, l, replay)
		for _, other := range []Question{
			{Environment: "staging", Root: yes.Root},
			{Endpoint: "other", Root: yes.Root},
			{Environment: "production", Dir: l.Path("adapter")},
			{Environment: "production", Root: Hash{1}, Version: "assistant/1"},
			{Environment: "production", Version: "scorer/1", NoFiles: true},
			{Environment: "production", Root: yes.Root, Model: "scorer"},
			{Environment: "production", Root: yes.Root, BaseRoot: Hash{1}},
			{Environment: "production", Root: yes.Root, BaseDir: l.Path("adapter")},
			{Environment: "production", Hosted: "openai:gpt-4o-2024-08-06", NoFiles: true},
		} {
			expectCheck(t, c, other, ErrMismatch, ErrNotApproved)
		}
	})
	t.Run("no proof", func(t *testing.T) {
		url := changeQuestion(t, l, map[string]any{"proof": false})
		expectCheck(t, checker(t, l, url), q, ErrProof)
		expectCheck(t, checker(t, l, url, "# tally-require verified-answers\n", ""), q, ErrProof)
		expectCheck(t, checker(t, l, claim(t, 256, yes.Root, nil)), q, ErrMalformed)
	})
	t.Run("a no with the proof of a yes", func(t *testing.T) {
		no := expectCheck(t, checker(t, l, claim(t, ErrRevoked, yes.Root, yes.Proof)), q, ErrRevoked)
		if no.Verified || no.Proof != nil {
			t.Error("the no is verified, or keeps the proof")
		}
	})
	t.Run("damaged proof", func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		for range 20 {
			proof := bytes.Clone(yes.Proof)
			proof[random.IntN(bytes.LastIndex(proof, []byte("\n\n")))] ^= 1
			if _, err := checker(t, l, claim(t, 0, yes.Root, proof)).Check(t.Context(), q); err == nil {
				t.Errorf("accepted %s", proof)
			}
		}
		long := append(bytes.Clone(yes.Proof), strings.Repeat("A", 6<<20)...)
		expectCheck(t, checker(t, l, claim(t, 0, yes.Root, long)), q, ErrTooLarge, ErrMalformed)
	})
	t.Run("age", func(t *testing.T) {
		c := checker(t, l, replay)
		for age, want := range map[time.Duration]Code{
			-6 * time.Minute: ErrStale, -4 * time.Minute: 0,
			10*time.Minute - time.Second: 0, 10*time.Minute + time.Second: ErrStale,
		} {
			c.now = func() time.Time { return yes.AsOf.Add(age) }
			expectCheck(t, c, q, want)
		}
	})
	t.Run("trust file", func(t *testing.T) {
		for _, line := range []string{
			fmt.Sprint("# tally expires ", yes.AsOf.Unix()+60),
			"# tally checkpoint 1000 " + base64.StdEncoding.EncodeToString(yes.Root[:]),
		} {
			c := checker(t, l, replay, "# tally config", line+"\n# tally config")
			c.now = func() time.Time { return yes.AsOf.Add(2 * time.Minute) }
			expectCheck(t, c, q, ErrStale)
		}
		expectCheck(t, checker(t, tallytest.Start(t), replay), q, ErrWrongLedger)
	})
	t.Run("outside witness", func(t *testing.T) {
		vkey, cosigned := cosignOutside(yes.Proof, yes.AsOf)
		edit := []string{"quorum members", "witness outside " + vkey + "\ngroup both 2 members outside\nquorum both"}
		_, old := cosignOutside(yes.Proof, yes.AsOf.Add(-time.Hour))
		for want, proof := range map[Code][]byte{0: cosigned, ErrStale: old, ErrQuorum: yes.Proof} {
			expectCheck(t, checker(t, l, claim(t, 0, yes.Root, proof), edit...), q, want)
		}
		trust := checker(t, l, l.URL, edit...).trust
		for maxAge, want := range map[time.Duration]Code{0: ErrInvalid, time.Hour / 2: ErrStale, 2 * time.Hour: 0} {
			_, err := trust.VerifyStatus(t.Context(), old, Question{Environment: "production", Root: yes.Root}, maxAge)
			if exitStatus(err) != want {
				t.Errorf("offline, with the maximum age %v: got %v, want %d", maxAge, err, want)
			}
		}
	})
	t.Run("concurrent checks are not replays", func(t *testing.T) {
		var checks sync.WaitGroup
		defer checks.Wait()
		for range 4 {
			checks.Go(func() {
				for range 8 {
					expectCheck(t, honest, q, 0)
				}
			})
		}
		approveVersion(t, l, "scorer/1")
	})
	t.Run("after a revocation", func(t *testing.T) {
		l.Run(t, "revoke", "assistant/1", "--key=bob", "--with=carol", "--cause=safety")
		c := checker(t, l, l.URL)
		no := expectCheck(t, c, q, ErrRevoked)
		expectCheck(t, checker(t, l, claim(t, 0, no.Root, no.Proof)), q, ErrRevoked)
		c.url = replay
		expectCheck(t, c, q, ErrStale)
	})
}

func TestRecoveryOutranksSize(t *testing.T) {
	var seen newestPosition
	for _, p := range []position{{0, 90}, {7, 40}, {7, 41}, {0, 99}, {7, 39}, {}} {
		seen.advance(p)
	}
	if got, want := seen.load(), (position{7, 41}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
