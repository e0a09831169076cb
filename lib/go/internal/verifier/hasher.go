package verifier

import (
	"context"
	"crypto/sha256"
	"errors"
	"hash"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"
)

const readSize = 256 << 10 // fits a core's cache

// buffers has the read buffers of all calls, which are nil until their first use. A worker holds one for a single read,
// so a small file never waits for the end of a large one.
var buffers = func() chan []byte {
	free := make(chan []byte, 4*runtime.GOMAXPROCS(0))
	for range cap(free) {
		free <- nil
	}
	return free
}()

var errChanged = errors.New("the file changed while it was being read")

// A part is a range of bytes in a file.
type part struct {
	path     string
	at, size int64
}

type job struct {
	part
	file    os.FileInfo
	started time.Time
	done    chan struct{} // is closed when digest or err is set
	digest  []byte
	err     error
}

// A hasher computes the SHA-256 of parts of files on all processors, in the order in which they were started.
//
// All digests of one path are of the same unchanged file. Only the goroutine of the call uses start, finish and close.
type hasher struct {
	ctx   context.Context
	close context.CancelFunc     // ends the workers after their current read
	files map[string]os.FileInfo // as each was first seen
	jobs  map[part]*job          // those that were started and not finished

	beforeWait func()   // is called by finish
	digests    *Digests // or nil

	mutex   sync.Mutex // guards the fields below
	queue   []*job
	workers int
}

func newHasher(ctx context.Context) *hasher {
	ctx, cancel := context.WithCancel(ctx)
	return &hasher{ctx: ctx, close: cancel, files: map[string]os.FileInfo{}, jobs: map[part]*job{}, beforeWait: func() {}}
}

// start queues a part, unless it has been started. It returns false if the path is not that of a regular file.
func (h *hasher) start(p part) bool {
	if h.jobs[p] != nil {
		return true
	}
	if h.files[p.path] == nil {
		file, err := os.Stat(p.path)
		if err != nil || !file.Mode().IsRegular() {
			return false
		}
		h.files[p.path] = file
	}
	h.jobs[p] = &job{part: p, file: h.files[p.path], done: make(chan struct{}), started: time.Now()}
	if j := h.jobs[p]; h.digests.load(j) {
		close(j.done)
		return true
	}

	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.queue = append(h.queue, h.jobs[p])
	if h.workers < runtime.GOMAXPROCS(0) {
		h.workers++
		go h.work()
	}
	return true
}

// finish waits for a part that start has accepted.
func (h *hasher) finish(p part) ([]byte, error) {
	j := h.jobs[p]
	delete(h.jobs, p)
	h.beforeWait()
	select {
	case <-h.ctx.Done():
		return nil, h.ctx.Err()
	case <-j.done:
	}
	if now, err := os.Stat(p.path); err != nil || !unchanged(j.file, now) {
		return nil, errChanged
	}
	h.digests.store(j)
	return j.digest, j.err
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func (h *hasher) work() {
	for j := h.next(); j != nil; j = h.next() {
		j.digest, j.err = j.hash(h.ctx)
		close(j.done)
	}
}

// next returns nil if the worker must end.
func (h *hasher) next() *job {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if len(h.queue) == 0 || h.ctx.Err() != nil {
		h.workers--
		return nil
	}
	j := h.queue[0]
	h.queue = h.queue[1:]
	return j
}

func (j *job) hash(ctx context.Context) ([]byte, error) {
	file, err := os.OpenFile(j.path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // A pipe may have replaced the file.
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if opened, err := file.Stat(); err != nil || !unchanged(j.file, opened) {
		return nil, errChanged
	}
	state := sha256.New()
	for done := int64(0); done < j.size; done += readSize {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if err := hashPiece(state, file, j.at+done, min(j.size-done, readSize)); err != nil {
			return nil, err
		}
	}
	return state.Sum(nil), nil
}

func hashPiece(state hash.Hash, file *os.File, at, size int64) error {
	buffer := <-buffers
	if buffer == nil {
		buffer = make([]byte, readSize)
	}
	defer func() { buffers <- buffer }()
	if _, err := file.ReadAt(buffer[:size], at); err != nil {
		return err
	}
	state.Write(buffer[:size])
	return nil
}
