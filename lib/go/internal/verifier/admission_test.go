//go:build unix

package verifier

import (
	"context"
	"errors"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var errDown = errors.New("the server is down")

func checkCall(t *testing.T, server, artifact string, ask func(context.Context, []byte) ([]byte, error)) Call {
	return Call{
		Args:  []string{"check", "--trust=" + Memory + "trust", "--environment=production", artifact},
		Files: caseNamed(t, "status-5-approved").call().Files,
		Host:  strings.HasPrefix(artifact, "/"), Server: server, Ask: ask,
	}
}

func refuse(context.Context, []byte) ([]byte, error) { return nil, errDown }

// crowd starts calls, and returns when their lane is full of small instances.
// They end with the returned function, which expects them to be cancelled.
func crowd(t *testing.T, count int, call Call) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	var ended atomic.Bool
	for range count {
		group.Go(func() {
			if got, err := Run(ctx, call); !errors.Is(err, context.Canceled) {
				t.Errorf("the error is %v: %s", err, got.Stderr)
			}
			ended.Store(true)
		})
	}
	for isFull := false; !isFull && !ended.Load(); runtime.Gosched() {
		lanes.Lock()
		l := lanes.byKey[lanesOf(call)[0]]
		isFull = l != nil && l.queue.Len() > 0 && l.charged/(count-l.queue.Len()) < 4<<20
		lanes.Unlock()
	}
	return func() { cancel(); group.Wait() }
}

// residentMiB returns 0 if the system does not report it.
func residentMiB() int {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	return must(strconv.Atoi(strings.Fields(string(text))[1])) * os.Getpagesize() >> 20
}

func TestSlowServerDelaysOnlyItsOwnChecks(t *testing.T) {
	folder, _ := snapshot(t)
	root := "--root=" + strings.Repeat("01", 32)
	offline := caseNamed(t, "status-5-approved").call()
	expect(t, 0, offline)
	for _, artifact := range []string{root, folder} {
		var waiting atomic.Int64
		slow := checkCall(t, "slow", artifact, func(ctx context.Context, _ []byte) ([]byte, error) {
			waiting.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		})
		before := residentMiB()
		end := crowd(t, 500, slow)

		expect(t, 0, offline)
		expect(t, 0, Call{Args: []string{"trust", Memory + "trust"}, Files: offline.Files})
		if _, err := Run(t.Context(), checkCall(t, "other", artifact, refuse)); !errors.Is(err, errDown) {
			t.Errorf("the other server was not asked: %v", err)
		}
		if count := waiting.Load(); count > laneBudget/staticFootprint {
			t.Errorf("%d instances wait", count)
		}
		if grown := residentMiB() - before; grown > 192 && !hasRaceDetector() {
			t.Errorf("500 checks of %s have taken %d MiB", artifact, grown)
		}
		end()
		if len(lanes.byKey) != 0 {
			t.Errorf("the lanes %v remain", lanes.byKey)
		}
	}
}

func TestHugeFolderDoesNotStarveSmallOne(t *testing.T) {
	huge := t.TempDir()
	check(t, os.Truncate(write(t, huge+"/weights", nil), 1<<38))
	defer crowd(t, 500, checkCall(t, "server", huge, refuse))()
	small, _ := snapshot(t)
	if got, err := Run(t.Context(), checkCall(t, "server", small, refuse)); !errors.Is(err, errDown) {
		t.Errorf("the server was not asked: %v %s", err, got.Stderr)
	}
}

func TestEveryQueuedCallGetsItsTurn(t *testing.T) {
	call := Call{Server: t.Name()}
	holder := must(admit(t.Context(), call))
	holder.charge(laneBudget)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := admit(cancelled, call); !errors.Is(err, context.Canceled) {
		t.Errorf("a full lane gives %v", err)
	}
	var group sync.WaitGroup
	for n := range 400 {
		group.Go(func() {
			ctx := []context.Context{t.Context(), cancelled}[n%2]
			if a, err := admit(ctx, call); err == nil {
				a.charge(1 + n<<20)
				a.release()
			}
		})
	}
	holder.release()
	group.Wait()
	if l := lanes.byKey[lanesOf(call)[0]]; l != nil {
		t.Errorf("%d bytes are still charged", l.charged)
	}
}

// The race detector multiplies the memory of a process.
func hasRaceDetector() bool {
	build, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
