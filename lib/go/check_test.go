package tally

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
)

// checker returns a new client, whose trust file is the ledger's after the edits.
func checker(t *testing.T, l *tallytest.Ledger, url string, edits ...string) *Client {
	t.Helper()
	text, err := os.ReadFile(l.TrustFile)
	if err != nil {
		t.Fatal(err)
	}
	trust, err := ParseTrust(t.Context(), []byte(strings.NewReplacer(edits...).Replace(string(text))))
	if err != nil {
		t.Fatal(err)
	}
	client, err := NewClient(url, trust, WithToken(l.Token))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func approveVersion(t *testing.T, l *tallytest.Ledger, version string) {
	t.Helper()
	l.Run(t, "request", version, "--environment=production")
	l.Run(t, "approve", version, "--key=bob")
	l.Run(t, "promote", version, "--key=carol", "--environment=production")
}

// writeFile writes a file, and returns its folder.
func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	dir := filepath.Dir(path)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(path, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// writeWeights writes a folder whose weights depend only on the seed.
func writeWeights(t *testing.T, l *tallytest.Ledger, name, seed string) string {
	t.Helper()
	header := `{"__metadata__":{"name":"` + name + `"},"w":{"dtype":"U8","shape":[32],"data_offsets":[0,32]}}`
	size := binary.LittleEndian.AppendUint64(nil, uint64(len(header)))
	return writeFile(t, l.Path(name, "adapter_model.safetensors"),
		fmt.Appendf(size, "%s%s", header, sha256.Sum256([]byte(seed))))
}

func folderRoot(t *testing.T, l *tallytest.Ledger, dir string) Hash {
	t.Helper()
	var folder Input
	if err := json.Unmarshal([]byte(l.Run(t, "adapter", "root", "--json", dir)), &folder); err != nil {
		t.Fatal(err)
	}
	return folder.Root
}

// exitStatus returns the status that the command has for an error.
func exitStatus(err error) (code Code) {
	if err != nil && !errors.As(err, &code) {
		return -1
	}
	return code
}

// checkArguments is independent of Question.call, which it tests.
func checkArguments(q Question) []string {
	args := []string{"check", "--json"}
	for _, option := range [][2]string{
		{"--environment=", q.Environment}, {"--endpoint=", q.Endpoint}, {"--version=", q.Version},
		{"--model=", q.Model}, {"--hosted=", q.Hosted}, {"--root=", q.Root.String()},
		{"--base=", q.BaseDir}, {"--base=", q.BaseRoot.String()}, {"", q.Dir},
	} {
		if strings.Trim(option[1], "0") != "" {
			args = append(args, option[0]+option[1])
		}
	}
	if q.Strict {
		args = append(args, "--strict")
	}
	if q.AnyPrompt {
		args = append(args, "--any-prompt")
	}
	return args
}

// agree requires one answer from the command, from Check and from its proof. The default
// environment is production.
func agree(t *testing.T, l *tallytest.Ledger, c *Client, want Code, q Question) {
	t.Helper()
	if q.Environment == "" && q.Endpoint == "" {
		q.Environment = "production"
	}
	args := checkArguments(q)
	stdout, status := l.Try(args...)
	got, err := c.Check(t.Context(), q)
	if Code(status) != want || exitStatus(err) != want || got.Approved() != (want == 0) {
		t.Errorf("%v: want %d; the command gives %d, and Go %d (%v)", args, want, status, exitStatus(err), err)
		return
	}
	if errors.Is(err, ErrMayNotRun) != (status != 0 && stdout != "") {
		t.Errorf("%v: ErrMayNotRun does not distinguish %v from an answer", args, err)
	}
	if stdout == "" {
		return
	}
	var printed Answer
	if err := json.Unmarshal([]byte(stdout), &printed); err != nil || printed.Approved() {
		t.Fatalf("decoding gives %+v, %v", printed, err)
	}
	printed.AsOf, printed.Proof, printed.approved = got.AsOf, got.Proof, got.approved
	if !reflect.DeepEqual(got, printed) {
		got.Proof, printed.Proof = nil, nil
		t.Errorf("%v:\nGo      %+v\ncommand %+v", args, got, printed)
	}
	if got.Proof == nil {
		return
	}
	if q.Dir == "" && q.Hosted == "" && q.Root.IsZero() {
		q.Root, q.NoFiles = got.Root, false
	}
	offline, err := c.trust.VerifyStatus(t.Context(), got.Proof, q, time.Hour)
	if exitStatus(err) != want || !reflect.DeepEqual(got, offline) {
		t.Errorf("%v: the saved proof gives %q, %v", args, offline.Why, err)
	}
}

func TestCheckAgreesWithCommand(t *testing.T) {
	l := tallytest.Start(t)
	c := checker(t, l, l.URL)
	adapter, base, live := l.Path("adapter"), l.Path("base"), l.Path("live-adapter")
	root, baseRoot := folderRoot(t, l, adapter), folderRoot(t, l, base)

	t.Run("life cycle", func(t *testing.T) {
		everyWay := func(want Code) {
			t.Helper()
			agree(t, l, c, want, Question{Dir: adapter, BaseDir: base})
			agree(t, l, c, want, Question{Root: root, BaseRoot: baseRoot, Model: "scorer"})
			agree(t, l, c, want, Question{Version: "scorer/1", NoFiles: true})
		}
		agree(t, l, c, ErrAbsent, Question{Dir: adapter})
		agree(t, l, c, ErrAbsent, Question{Root: root, BaseRoot: baseRoot})
		agree(t, l, c, ErrNotFound, Question{Version: "scorer/1", NoFiles: true})
		l.Run(t, "register", "scorer/1", "--base=tiny-llama", "adapter")
		everyWay(ErrNotApproved)
		approveVersion(t, l, "scorer/1")
		everyWay(0)
		agree(t, l, c, ErrNotApproved, Question{Dir: adapter, BaseDir: live})
		agree(t, l, c, ErrNotApproved, Question{Dir: adapter, BaseRoot: root})
		agree(t, l, c, ErrNotApproved, Question{Dir: adapter, Model: "assistant"})
		agree(t, l, c, ErrNotApproved, Question{Dir: adapter, Version: "assistant/1"})
		agree(t, l, c, 0, Question{Dir: adapter, Endpoint: "chat"})
		agree(t, l, c, ErrWarning, Question{Dir: adapter, Endpoint: "chat", Strict: true})
		l.Run(t, "quarantine", "scorer/1", "--key=bob", "--cause=safety")
		everyWay(ErrBlocked)
		l.Run(t, "revoke", "scorer/1", "--key=bob", "--with=carol", "--cause=safety")
		everyWay(ErrRevoked)
	})
	t.Run("names and files", func(t *testing.T) {
		agree(t, l, c, 0, Question{Dir: live, BaseDir: base, Endpoint: "chat", Strict: true})
		agree(t, l, c, ErrNotFound, Question{Dir: live, Environment: "nowhere"})
		agree(t, l, c, ErrNotFound, Question{Dir: live, Endpoint: "nowhere"})
		agree(t, l, c, ErrNotFound, Question{Dir: l.Path("missing")})
		agree(t, l, c, ErrNotFound, Question{Dir: live, BaseDir: l.Path("missing")})
		agree(t, l, c, ErrInvalid, Question{Version: "no version", NoFiles: true})
		writeFile(t, filepath.Join(live, "__pycache__", "a.pyc"), []byte("code"))
		agree(t, l, c, 0, Question{Dir: live})
		agree(t, l, c, ErrWarning, Question{Dir: live, Strict: true})
	})
	t.Run("prompts and hosted models", func(t *testing.T) {
		const gpt = "openai:gpt-4o-2024-08-06"
		prompts := writeFile(t, l.Path("prompts", "system.txt"), []byte("Be brief."))
		l.Run(t, "register", "scorer/local", "--prompts-for=base/tiny-llama", prompts)
		agree(t, l, c, ErrNotApproved, Question{Dir: prompts, BaseDir: base})
		approveVersion(t, l, "scorer/local")
		agree(t, l, c, 0, Question{Dir: prompts, BaseDir: base})
		agree(t, l, c, 0, Question{Root: folderRoot(t, l, prompts), BaseRoot: baseRoot})
		l.Run(t, "base", "register", "--base=gpt", "--hosted="+gpt)
		l.Run(t, "register", "scorer/hosted", "--base=gpt", "--hosted="+gpt, prompts)
		approveVersion(t, l, "scorer/hosted")
		agree(t, l, c, 0, Question{Hosted: gpt, Dir: prompts})
		agree(t, l, c, 0, Question{Hosted: gpt, AnyPrompt: true, Model: "scorer"})
		agree(t, l, c, ErrAbsent, Question{Hosted: gpt, NoFiles: true})
	})
	t.Run("omitted weight digests", func(t *testing.T) {
		repackaged := writeWeights(t, l, "repackaged", "a")
		root := folderRoot(t, l, repackaged)
		err := c.call(t.Context(), http.MethodPost, "/v1/commands/register", map[string]any{
			"event_id": "019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37",
			"options":  map[string]string{"model": "scorer", "version": "bare", "base": "tiny-llama"},
			"artifact": map[string]Hash{"manifest_root": root},
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		approveVersion(t, l, "scorer/bare")
		agree(t, l, c, 0, Question{Dir: repackaged, BaseDir: base})
		l.Run(t, "register", "scorer/original", "--base=tiny-llama", "--any-files", writeWeights(t, l, "original", "a"))
		l.Run(t, "revoke", "scorer/original", "--key=bob", "--with=carol", "--cause=safety")
		agree(t, l, c, 0, Question{Root: root})
		agree(t, l, c, ErrRevoked, Question{Dir: repackaged})

		url := changeQuestion(t, l, map[string]any{"weights": nil})
		q := Question{Environment: "production", Dir: repackaged}
		expectCheck(t, checker(t, l, url), q, ErrLevel)
		expectCheck(t, checker(t, l, url, "# tally-require verified-answers\n", ""), q, ErrLevel)
	})
	t.Run("the server's limits on weight digests", func(t *testing.T) {
		weights := make([]Hash, 257)
		for i := range weights {
			weights[i] = Hash{1, byte(i)}
		}
		with := func(digests []Hash) *Client {
			return checker(t, l, changeQuestion(t, l, map[string]any{"weights": digests}))
		}
		expectCheck(t, with(weights[:256]), Question{Environment: "production", Root: root}, ErrRevoked)
		expectCheck(t, with(weights), Question{Environment: "production", Root: root}, ErrInvalid, ErrTooLarge)
		expectCheck(t, with(weights[:1]), Question{Environment: "production", Version: "scorer/1", NoFiles: true}, ErrInvalid)
	})
	t.Run("a folder above a snapshot", func(t *testing.T) {
		writeWeights(t, l, "models--x/snapshots/abc", "cached")
		writeFile(t, l.Path("models--x/refs/main"), []byte("abc"))
		_, err := c.Check(t.Context(), Question{Endpoint: "chat", Dir: l.Path("models--x")})
		if !errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), "snapshots/abc") {
			t.Errorf("got %v; want a no that names the snapshot", err)
		}
	})
	t.Run("invalid questions", func(t *testing.T) {
		for _, q := range []Question{
			{Dir: live},
			{Endpoint: "chat", Version: "assistant/1"},
			{Endpoint: "chat", Hosted: "openai:gpt-4o-2024-08-06"},
			{Endpoint: "chat", NoFiles: true},
			{Endpoint: "chat", Version: "assistant/1", NoFiles: true, Dir: live},
			{Endpoint: "chat", Version: "assistant/1", NoFiles: true, Root: root},
			{Environment: "production"},
			{Environment: "production", Endpoint: "chat", Dir: live},
			{Environment: "production\x00", Dir: live},
			{Endpoint: "chat", Dir: live, Root: root},
			{Endpoint: "chat", Dir: live, BaseDir: base, BaseRoot: root},
			{Endpoint: "chat", Dir: live, AnyPrompt: true},
		} {
			expectCheck(t, c, q, ErrInvalid)
		}
	})
}
