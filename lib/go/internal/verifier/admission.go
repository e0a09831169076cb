package verifier

import (
	"container/list"
	"context"
	"runtime"
	"strings"
	"sync"
)

// These budgets limit the estimated memory of the instances in one lane, in bytes.
const (
	laneBudget   = 128 << 20
	folderBudget = laneBudget * 3 / 4 // leaves a quarter for other folders
)

// A laneKey names the calls that may have to wait for each other. A slow server therefore delays only its own checks,
// and folders delay no call without one.
type laneKey struct {
	server string
	host   bool
	paths  string // is empty in the lane that all folders share
}

// A lane admits calls in the order of their arrival, while less than its budget is charged.
type lane struct {
	key             laneKey
	budget, charged int
	queue           list.List // of *ticket
}

// lanes has every lane with a charge. Its mutex also guards these lanes and their tickets.
var lanes = struct {
	sync.Mutex
	byKey map[laneKey]*lane
}{byKey: map[laneKey]*lane{}}

// A ticket is the place of one call in one lane.
type ticket struct {
	lane     *lane
	charge   int           // is 0 while the call is in the queue
	admitted chan struct{} // is closed when it leaves the queue with a charge
}

// An admission is the right to have an instance.
type admission []*ticket

// admit waits until the call may create its instance, or the context ends. The caller must release an admission.
func admit(ctx context.Context, call Call) (admission, error) {
	var a admission
	for _, key := range lanesOf(call) {
		t, err := enter(ctx, key)
		if err != nil {
			a.release()
			return nil, err
		}
		a = append(a, t)
	}
	return a, nil
}

func lanesOf(call Call) []laneKey {
	shared := laneKey{server: call.Server, host: call.Host}
	own := shared
	for _, arg := range call.Args {
		if call.Host && strings.HasPrefix(arg, "/") {
			own.paths += arg + "\x00"
		}
	}
	if own == shared {
		return []laneKey{shared}
	}
	return []laneKey{own, shared}
}

func enter(ctx context.Context, key laneKey) (*ticket, error) {
	lanes.Lock()
	l := lanes.byKey[key]
	if l == nil {
		l = &lane{key: key, budget: laneBudget}
		if key.paths != "" {
			l.budget = folderBudget
		}
		lanes.byKey[key] = l
	}
	t := &ticket{lane: l, admitted: make(chan struct{})}
	place := l.queue.PushBack(t)
	l.advance()
	lanes.Unlock()

	select {
	case <-t.admitted:
		return t, nil
	case <-ctx.Done():
	}
	lanes.Lock()
	defer lanes.Unlock()
	l.queue.Remove(place) // This does nothing if the call has just been admitted.
	t.setCharge(0)
	return nil, ctx.Err()
}

// advance admits the calls for which there is room. The size of an instance is unknown until it has listed its files,
// so its first charge is so high that only a few calls start at a time.
func (l *lane) advance() {
	for l.charged < l.budget && l.queue.Len() > 0 {
		t := l.queue.Remove(l.queue.Front()).(*ticket)
		t.charge = laneBudget / max(8, runtime.GOMAXPROCS(0))
		l.charged += t.charge
		close(t.admitted)
	}
	if l.charged == 0 {
		delete(lanes.byKey, l.key)
	}
}

func (t *ticket) setCharge(bytes int) {
	if bytes != t.charge {
		t.lane.charged += bytes - t.charge
		t.charge = bytes
		t.lane.advance()
	}
}

// charge replaces the estimate of the instance's memory. A call gives it before it waits for a digest or a response.
func (a admission) charge(bytes int) {
	lanes.Lock()
	defer lanes.Unlock()
	for _, t := range a {
		t.setCharge(bytes)
	}
}

func (a admission) release() { a.charge(0) }
