package verifier

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	os.Setenv("TALLY_DIGESTS", "off")
	m.Run()
}

func caseNamed(t *testing.T, name string) suiteCase {
	for _, c := range suiteCases(t) {
		if filepath.Base(c.folder) == name {
			return c
		}
	}
	t.Fatalf("the suite has no case %s", name)
	return suiteCase{}
}

func expect(t *testing.T, status int, call Call) Result {
	t.Helper()
	got, err := Run(t.Context(), call)
	if err != nil || got.Status != status {
		t.Fatalf("%v: status %d, want %d: %v %s", call.Args, got.Status, status, err, got.Stderr)
	}
	return got
}

func TestInterface(t *testing.T) {
	printed := expect(t, 0, Call{Args: []string{"interface"}}).Stdout
	if version := decode[struct{ Interface int }](t, printed).Interface; version != 1 {
		t.Errorf("the module has interface %d, and the host is written for 1", version)
	}
	for _, line := range []string{"", "unknown", "trust", "files typo /", "check --json"} {
		got := expect(t, 64, Call{Args: strings.Fields(line)})
		if got.Stderr == "" || strings.Contains(got.Stderr, "'--json' is not expected") {
			t.Errorf("%q: the message is %q", line, got.Stderr)
		}
	}
}

// By wazero's own clock, the proof would be from the future.
func TestDefaultClockIsReal(t *testing.T) {
	call := caseNamed(t, "status-5-too-old").call()
	call.Now = nil
	if got := expect(t, 17, call); !strings.Contains(got.Stderr, "exceeds the maximum age") {
		t.Error(got.Stderr)
	}
}

func TestTrapIsAnError(t *testing.T) {
	const traps = "\x00asm\x01\x00\x00\x00" +
		"\x01\x04\x01\x60\x00\x00" + // one type
		"\x03\x02\x01\x00" + // one function
		"\x07\x0a\x01\x06_start\x00\x00" + // its export
		"\x0a\x05\x01\x03\x00\x00\x0b" // its body: unreachable
	for code, want := range map[string]string{traps: "unreachable", traps[:20]: "cannot compile"} {
		got, err := compile([]byte(code), "").run(t.Context(), Call{})
		if err == nil || !strings.Contains(err.Error(), want) || got.Status != -1 {
			t.Errorf("status %d and %v, want %q", got.Status, err, want)
		}
	}
}

func TestInterruptedCallHasNoResult(t *testing.T) {
	c := caseNamed(t, "status-5-approved")
	call := c.call()
	ctx, cancel := context.WithCancel(t.Context())
	call.Now = func() time.Time { cancel(); return c.Now }
	if got, err := Run(ctx, call); !errors.Is(err, context.Canceled) || got.Status != -1 || got.Stdout != nil {
		t.Errorf("after a cancellation: %v, %v", got, err)
	}
	call.Now = func() time.Time { panic("no clock") }
	if got, err := Run(t.Context(), call); err == nil || got.Status != -1 || got.Stdout != nil {
		t.Errorf("after a panic: %v, %v", got, err)
	}
	expect(t, 0, c.call())
}
