package verifier

import "github.com/tetratelabs/wazero/experimental"

// These are the measured bytes of every instance, rounded up.
const (
	staticFootprint = 512 << 10 // what a call touches in the module's stack and static data
	hostFootprint   = 256 << 10 // the objects of wazero and of a request
)

// A memory is the linear memory of one instance. It is never reused, so it keeps nothing of an earlier call.
//
// A call touches only a small part of the module's stack. The memory therefore comes from the operating system, which
// provides each page at its first use, whereas Go would fill all pages with zeros.
type memory struct {
	data      []byte // its capacity is the size of the allocation
	unmap     func() // is nil if data is in Go's heap
	untouched int    // an estimate of the bytes of data that have no pages
	max       uint64 // in bytes
}

// Allocate implements [experimental.MemoryAllocator].
func (m *memory) Allocate(_, max uint64) experimental.LinearMemory {
	m.max = max
	return m
}

// Reallocate maps twice the size that it needs, so that most calls never copy their memory.
func (m *memory) Reallocate(size uint64) []byte {
	if size > uint64(cap(m.data)) {
		data, unmap := mapZeros(int(min(2*size, m.max)))
		if unmap == nil {
			data = make([]byte, min(size+size/4, m.max))
		}
		m.untouched = 0
		if unmap != nil && m.data == nil {
			m.untouched = max(0, int(size)-staticFootprint)
		}
		copy(data, m.data)
		m.Free()
		m.data, m.unmap = data, unmap
	}
	m.data = m.data[:size]
	return m.data
}

// Free may be called more than once.
func (m *memory) Free() {
	if m.unmap != nil {
		m.unmap()
	}
	m.data, m.unmap = nil, nil
}

// footprint estimates the physical memory of the instance in bytes.
func (m *memory) footprint() int { return len(m.data) - m.untouched + hostFootprint }
