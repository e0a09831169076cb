//go:build unix

package tally

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

const (
	mockLedger = "2c1125d33ecb405e62ae85af78046e4305035142b0f2713e88be4cb04ae6d9d5"
	mockTrust  = "# tally ledger " + mockLedger + "\n# tally config 1\n" +
		"log loans/2c1125d33ecb405e62ae85af78046e43+3864203f+AcLvVDIzvfymDkP083A+mVeq7KgkYDzgdZ+odq66u1fz\nquorum none\n"
	mockKey   = "tally-key v1\nkind user\nname carol\nseed " + mockLedger + "\n"
	lockedKey = "tally-key v2\nkind user\nname carol\nkey " + mockLedger + "\nsigner ssh-agent\n"
)

// A joined user has a current context for a mock server, whose certificate is a self-signed leaf.
type joined struct {
	*testing.T
	root, url string
	seen      []string // the bearer credentials of the last call
	statuses  []int    // of the next responses; 200 follows
}

func join(t *testing.T) *joined {
	j := &joined{T: t, root: isolate(t)}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j.seen = append(j.seen, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if len(j.statuses) > 0 {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(j.statuses[0])
			j.statuses = j.statuses[1:]
		}
	}))
	certificate, text := selfSigned()
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	j.url = server.URL
	t.Setenv("HOME", j.root)
	putFile(t, ".config/tally/.current", "acme\n")
	j.put("settings", "TALLY_CLUSTER="+j.url+"\nTALLY_TRUST=trust\nTALLY_KEY=key\nTALLY_LOG_CA=ca\n")
	j.put("trust", "# tally-documents "+j.url+"\n"+mockTrust)
	j.put("key", mockKey)
	j.put("ca", text)
	return j
}

func selfSigned() (tls.Certificate, string) {
	key := need(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	leaf := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), BasicConstraintsValid: true, IPAddresses: []net.IP{{127, 0, 0, 1}}}
	der := need(x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func (j *joined) put(name, text string) { putFile(j.T, ".config/tally/acme/"+name, text) }

func (j *joined) connect(options ...Option) *Client { return need(Connect(j.Context(), options...)) }

// expect makes a request, and compares its error and the credentials that the server received.
func (j *joined) expect(c *Client, want error, credentials ...string) {
	j.Helper()
	j.seen = nil
	if err := c.call(j.Context(), http.MethodGet, "/v1/ledger", nil, nil); !errors.Is(err, want) || !slices.Equal(j.seen, credentials) {
		j.Errorf("got %v and %q, want %v and %q", err, j.seen, want, credentials)
	}
}

// credential returns what mockKey signs for reading at a time.
func (j *joined) credential(at time.Time) string {
	key := need(ParseKey([]byte(mockKey))).(ed25519.PrivateKey)
	fields := binary.BigEndian.AppendUint64(key.Seed(), uint64(at.Unix()+28800)) // the seed is also the ledger id
	origin := sha256.Sum256([]byte(j.url))
	signature := ed25519.Sign(key, slices.Concat([]byte("tally/read/v1\x00"), fields, origin[:]))
	return "tally_read." + base64.StdEncoding.EncodeToString(slices.Concat(fields, []byte{32}, key[32:], signature, []byte(j.url)))
}

var mockTime = time.Unix(1_800_000_000, 0)

func withClock(now *time.Time) Option {
	return func(c *Client) { c.now = func() time.Time { return *now } }
}

func TestConnectReadsByKey(t *testing.T) {
	j, now := join(t), mockTime
	c := j.connect(withClock(&now))
	os.RemoveAll(".config") // the settings are resolved once
	first := j.credential(now)
	j.expect(c, nil, first)
	now = now.Add(7 * time.Hour)
	j.expect(c, nil, first)
	now = now.Add(time.Second)
	second := j.credential(now)
	j.expect(c, nil, second)

	now, j.statuses = now.Add(time.Second), []int{401}
	third := j.credential(now)
	j.expect(c, nil, second, third)
	j.statuses = []int{401, 401, 403, 307}
	j.expect(c, ErrAccess, third, third)
	j.expect(c, ErrAccess, third)
	j.expect(c, ErrIO, third)
	if actor := need(c.Writer()).actor; actor != "principal/carol" {
		t.Errorf("the writer acts as %s", actor)
	}
}

func TestConnectUsesSavedCredential(t *testing.T) {
	j, now := join(t), mockTime
	putFile(t, "locked", lockedKey)
	if err := os.Symlink("locked", "link"); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TALLY_KEY", "link")
	c := j.connect(withClock(&now))
	j.expect(c, ErrAccess)
	saved := fmt.Sprintf(".local/share/tally/logins/%x", sha256.Sum256([]byte(j.url+" "+j.root+"/locked")))
	for _, unusable := range []string{"", "tally_read.AAAA", j.credential(now.Add(-8 * time.Hour)), strings.Replace(j.credential(now), ".L", ".M", 1)} {
		putFile(t, saved, unusable)
		j.expect(c, ErrAccess)
	}
	putFile(t, saved, j.credential(now))
	j.statuses = []int{401}
	j.expect(c, ErrAccess, j.credential(now))
	j.expect(c, nil, j.credential(now))
	setMode(t, saved, "0640")
	j.expect(c, ErrAccess)
	if _, err := c.Writer(); !errors.Is(err, ErrInvalid) {
		t.Errorf("a writer with a locked key: %v", err)
	}
}

func TestConnectChoosesCredential(t *testing.T) {
	j := join(t)
	clock, byKey := withClock(&mockTime), j.credential(mockTime)
	t.Setenv("TALLY_TOKEN_FILE", "tokens")
	c := j.connect(clock)
	j.expect(c, ErrInvalid)
	const foreign = "https://other.example foreign\n"
	for text, want := range map[string]string{"plain\n": "plain", foreign + j.url + "/ bound": "bound", foreign: byKey} {
		putFile(t, "tokens", text)
		j.expect(c, nil, want)
	}
	putFile(t, "tokens", "two words")
	j.expect(c, ErrInvalid)

	t.Setenv("TALLY_TOKEN", "variable")
	j.statuses = []int{401}
	j.expect(j.connect(), ErrAccess, "variable")
	j.expect(j.connect(WithToken("option"), WithHTTPClient(&http.Client{})), nil, "option")
	j.expect(need(NewClient(j.url, c.trust, WithHTTPClient(&c.http))), nil, "")

	t.Setenv("TALLY_CONTEXT", "acme")
	for _, cluster := range []string{"tls+tcp://127.0.0.1:7500", "trust+" + j.url} {
		t.Setenv("TALLY_CLUSTER", cluster)
		j.expect(j.connect(clock), nil, byKey)
	}
	t.Setenv("TALLY_CLUSTER", "tls+tcp://127.0.0.1:7500")
	t.Setenv("TALLY_GATEWAY", j.url)
	t.Setenv("TALLY_KEY", "missing")
	j.expect(j.connect(), nil, "variable")
}

func TestConnectFailures(t *testing.T) {
	j := join(t)
	_, other := selfSigned()
	j.put("ca", other)
	j.expect(j.connect(), ErrIO)
	putFile(t, "serverless", mockTrust)
	for variable, want := range map[string]Code{
		"TALLY_CONTEXT=none": ErrInvalid, "TALLY_CONTEXT=other": ErrNotFound, "TALLY_TRUST=serverless": ErrInvalid,
		"TALLY_KEY=missing": ErrNotFound, "TALLY_LOG_CA=missing": ErrNotFound, "TALLY_LOG_CA=serverless": ErrMalformed,
	} {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
		if _, err := Connect(t.Context()); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", variable, err, want)
		}
		t.Setenv(name, "")
	}
}

func TestServerOrigin(t *testing.T) {
	for address, want := range map[string]string{
		"HTTPS://Tally.Example:443/Path": "https://tally.example", "https://a.example:80": "https://a.example:80",
		"https://a.example:8443": "https://a.example:8443", "http://[::1]:80": "http://[::1]", "http://localhost:/": "http://localhost",
		"http://a.example": "", "https://u:p@a.example": "", "https://a.example/,https://b.example": "", "a.example": "", "https://": "",
	} {
		if origin, _, err := parseServer(address); origin != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and %v, want %q", address, origin, err, want)
		}
	}
}

// The real server verifies the encoding, which both kinds of credential share.
func TestUploadByKey(t *testing.T) {
	l := tallytest.Start(t)
	l.Run(t, "keygen", "alice", "--out=p256", "--type=p256")
	l.Run(t, "key", "enrol", "--principal=alice", "--public-key=p256.pub", "--with=bob")
	isolate(t)
	putFile(t, "locked", lockedKey)
	t.Setenv("TALLY_GATEWAY", l.URL)
	t.Setenv("TALLY_TRUST", l.TrustFile)
	t.Setenv("TALLY_KEY", "locked")
	c := need(Connect(t.Context()))
	for _, name := range []string{"alice", "p256"} {
		writer := need(c.NewWriter("alice", need(LoadKey(l.Path(name)))))
		for range 12 { // half of all ECDSA signatures have the higher s
			if _, err := writer.store(t.Context(), document{content: []byte("a report")}); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
	}
}

func TestAJoinedKeyOpensTheServer(t *testing.T) {
	l := tallytest.Start(t)
	url := fmt.Sprintf("http://127.%d.%d.2:7700/", 1+mathrand.N(254), mathrand.N(256))
	l.Run(t, "trust", "documents", url)
	l.Run(t, "serve", "init", "--server="+url, "--out=joined")
	server := l.Command("serve", "--config=joined/server.yaml")
	stdout := need(server.StdoutPipe())
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Process.Kill(); server.Wait() })
	bufio.NewScanner(stdout).Scan() // the server prints its URL once it listens
	l.Run(t, "join", strings.TrimSpace(l.Run(t, "invite")), "--key=alice", "--context="+l.Path("context"))

	isolate(t)
	t.Setenv("TALLY_CONTEXT", l.Path("context"))
	c := need(Connect(t.Context()))
	model := Model{Model: "joined", Owner: "alice", RiskTier: tallypb.RiskTier_RISK_TIER_LOW}
	need(need(c.Writer()).CreateModel(t.Context(), model))
	_, err := need(need(NewClient(url, c.trust)).NewWriter("alice", need(LoadKey(l.Path("alice"))))).CreateModel(t.Context(), model)
	wantError(t, err, ErrAccess)
}
