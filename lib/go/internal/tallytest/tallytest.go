// Package tallytest runs throw-away ledgers for tests. It needs tally and tallyd on PATH.
package tallytest

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A Ledger is a ledger of "tally sandbox start" with a gateway, which accepts documents
// and is also Alice's sidecar.
type Ledger struct {
	URL       string // of the gateway
	Token     string // with full access
	TrustFile string

	temp    string
	env     []string
	gateway *exec.Cmd
}

// Start returns a ledger that ends with the test. It skips the test if tally is missing.
func Start(t testing.TB) *Ledger {
	t.Helper()
	l, err := New()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// UseScrambled makes the test's ledgers run the programs that scramble their sentences. It skips
// the test unless they were built beside the tally on PATH, as the target "scrambled".
func UseScrambled(t testing.TB) {
	t.Helper()
	plain, err := exec.LookPath("tally")
	folder := filepath.Join(filepath.Dir(plain), "..", "scrambled", "bin")
	if err == nil {
		_, err = os.Stat(filepath.Join(folder, "tally"))
	}
	if err != nil {
		t.Skip(err)
	}
	t.Setenv("PATH", folder+string(os.PathListSeparator)+os.Getenv("PATH"))
}

// New returns a ledger that the caller must close.
func New() (*Ledger, error) {
	temp, err := os.MkdirTemp("", "tally-go-")
	if err != nil {
		return nil, err
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "TALLY_")
	})
	l := &Ledger{temp: temp, env: append(env, "XDG_DATA_HOME="+temp, "XDG_CONFIG_HOME="+temp)}
	l.TrustFile = l.Path("ledger.trust")
	if err = l.startSandbox(); err == nil {
		err = l.startGateway()
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func (l *Ledger) startSandbox() error {
	start := l.Command("sandbox", "start", "--timeout=2m", "--dir="+l.Path())
	start.Dir = l.temp
	script, err := output(start)
	for _, match := range regexp.MustCompile(`export (\w+=)'(.*)'`).FindAllStringSubmatch(script, -1) {
		l.env = append(l.env, match[1]+match[2])
	}
	return err
}

func (l *Ledger) startGateway() error {
	token, err := output(l.Command("gateway", "token", "--tokens=tokens", "--name=go", "--access=full"))
	if err != nil {
		return err
	}
	l.Token = strings.TrimSpace(token)
	address := fmt.Sprintf("127.%d.%d.1:7800", 1+rand.N(254), rand.N(256))
	gateway := l.Command("gateway", "--listen="+address, "--tokens=tokens",
		"--documents=documents", "--upload-quota=64", "--enrolled-keys", "--key=alice", "--state=sidecar")
	var log strings.Builder
	gateway.Stderr = &log
	stdout, err := gateway.StdoutPipe()
	if err != nil {
		return err
	}
	if err := gateway.Start(); err != nil {
		return err
	}
	// The gateway prints its URL once it listens.
	if !bufio.NewScanner(stdout).Scan() {
		return fmt.Errorf("tally gateway: %v: %s", gateway.Wait(), &log)
	}
	l.gateway, l.URL = gateway, "http://"+address
	return nil
}

// Close ends the processes and removes the files.
func (l *Ledger) Close() {
	if l.gateway != nil {
		l.gateway.Process.Kill()
		l.gateway.Wait()
	}
	l.Try("sandbox", "stop")
	os.RemoveAll(l.temp)
}

// Path returns a path in the sandbox, such as that of "adapter", "base" or the key "alice".
func (l *Ledger) Path(names ...string) string {
	return filepath.Join(l.temp, "sandbox", filepath.Join(names...))
}

// Command returns a tally command that runs in the sandbox, by default with Alice's key.
func (l *Ledger) Command(args ...string) *exec.Cmd {
	command := exec.Command("tally", args...)
	command.Dir, command.Env = l.Path(), slices.Clone(l.env)
	return command
}

// Run runs a tally command that must succeed, and returns its standard output.
func (l *Ledger) Run(t testing.TB, args ...string) string {
	t.Helper()
	stdout, err := output(l.Command(args...))
	if err != nil {
		t.Fatal(err)
	}
	return stdout
}

// Try runs a tally command. The status is -1 if the command did not start or was killed.
func (l *Ledger) Try(args ...string) (stdout string, status int) {
	command := l.Command(args...)
	stdout, _ = output(command)
	return stdout, command.ProcessState.ExitCode()
}

// Proxy returns the URL of a server that calls handle, in which next is the gateway.
func (l *Ledger) Proxy(t testing.TB, handle func(w http.ResponseWriter, r *http.Request, next http.Handler)) string {
	t.Helper()
	target, err := url.Parse(l.URL)
	if err != nil {
		t.Fatal(err)
	}
	next := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Header.Del("Accept-Encoding")
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle(w, r, next)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func output(command *exec.Cmd) (string, error) {
	var stderr strings.Builder
	command.Stderr = &stderr
	stdout, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s%s", command.Args, err, stdout, &stderr)
	}
	return string(stdout), err
}
