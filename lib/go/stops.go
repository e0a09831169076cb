package tally

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strconv"
	"sync"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// A mark is a key at a position in the log. The module derives all keys, and so decides which
// events are stops and what they concern.
type mark struct {
	Key uint64 `json:"key,string"`
	position
}

// A stopReport is the last line of a run's output.
type stopReport struct {
	Stops   []mark // what the run has verified
	Depends []mark // what its yes depends on, each with the position of the proof
	// The answers that are stops, by name. The module reads them, and null removes one.
	Seen map[string]*json.RawMessage
}

// cutStopReport removes the report from the output of a run.
func cutStopReport(stdout []byte) (rest []byte, report stopReport, err error) {
	start := bytes.LastIndexByte(bytes.TrimSuffix(stdout, []byte("\n")), '\n') + 1
	if json.Unmarshal(stdout[start:], &report) != nil || report.Stops == nil {
		err = errorf(ErrMalformed, "the verifier's output lacks its report of stops")
	}
	return stdout[:start], report, err
}

const (
	stopCounters = 1 << 15
	maxSeenStops = 16384 // a server's callers choose its questions
)

// A stopMemory holds, for each key, the number of records that a proof must cover. It takes
// 256 KiB from the first stop on. Each quarter of a key selects one counter, and nothing is
// evicted, so a full memory refuses more of the earlier proofs, and never fewer.
type stopMemory struct {
	mu          sync.Mutex
	recoveredMS uint64
	sizes       *[stopCounters]uint64
	seen        map[string]*json.RawMessage // as in a stopReport; a recovery does not clear them
	seenOrder   []string                    // the keys of seen, oldest first
}

func counters(key uint64) [4]uint64 {
	return [4]uint64{key % stopCounters, key >> 16 % stopCounters, key >> 32 % stopCounters, key >> 48 % stopCounters}
}

func (m *stopMemory) add(stops []mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, stop := range stops {
		if stop.RecoveredMS < m.recoveredMS {
			continue
		}
		if m.sizes == nil || stop.RecoveredMS > m.recoveredMS {
			m.recoveredMS, m.sizes = stop.RecoveredMS, new([stopCounters]uint64)
		}
		for _, i := range counters(stop.Key) {
			m.sizes[i] = max(m.sizes[i], stop.Size)
		}
	}
}

// updateSeen applies the changes of a run. In a full memory, the oldest stop makes way.
func (m *stopMemory) updateSeen(changes map[string]*json.RawMessage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.seen == nil {
		m.seen = map[string]*json.RawMessage{}
	}
	for name, stop := range changes {
		if stop == nil {
			delete(m.seen, name)
			m.seenOrder = slices.DeleteFunc(m.seenOrder, func(other string) bool { return other == name })
			continue
		}
		if m.seen[name] == nil {
			m.seenOrder = append(m.seenOrder, name)
		}
		m.seen[name] = stop
	}
	for len(m.seenOrder) > maxSeenStops {
		delete(m.seen, m.seenOrder[0])
		m.seenOrder = m.seenOrder[1:]
	}
}

// passSeen gives the seen stops to a check, which refuses what a recovery would let run again.
func (m *stopMemory) passSeen(call *verifier.Call) error {
	if m == nil { // that of the zero Trust
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.seen) == 0 {
		return nil
	}
	file, err := json.Marshal(m.seen)
	call.Args = append(call.Args, "--seen-stops="+verifier.Memory+"seen")
	call.Files = map[string][]byte{"seen": file}
	return err
}

// refuses reports whether a proof precedes a stop of its key, or a recovery that a stop has followed.
func (m *stopMemory) refuses(proof mark) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sizes == nil || proof.RecoveredMS != m.recoveredMS {
		return proof.RecoveredMS < m.recoveredMS
	}
	for _, i := range counters(proof.Key) {
		if m.sizes[i] <= proof.Size {
			return false
		}
	}
	return true
}

// forClient returns a copy of t that has a memory of its own, and also consults that of t.
func (t *Trust) forClient() *Trust {
	own := *t
	own.stops, own.parent = new(stopMemory), t
	return &own
}

func (t *Trust) knowsLaterStop(depends []mark) bool {
	return t != nil && (slices.ContainsFunc(depends, t.stops.refuses) || t.parent.knowsLaterStop(depends))
}

// rememberStops adds the stops among records that last has proven.
func (t *Trust) rememberStops(ctx context.Context, leaves [][]byte, last proven) error {
	if len(leaves) == 0 {
		return nil
	}
	var file []byte
	for _, leaf := range leaves {
		file = append(binary.BigEndian.AppendUint32(file, uint32(len(leaf))), leaf...)
	}
	return t.run(ctx, verifier.Call{
		Args:  []string{"records", strconv.FormatUint(last.recoveredMS, 10), verifier.Memory + "records"},
		Files: map[string][]byte{"records": file},
	}, &struct{}{})
}
