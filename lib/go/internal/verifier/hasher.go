package verifier

import (
	"context"
	"crypto/sha256"
	"errors"
	"os"
	"runtime"
	"sync"
	"syscall"
)

const readSize = 256 << 10 // fits a core's cache

var errChanged = errors.New("the file changed while it was being read")

// A part is a range of bytes in a file.
type part struct {
	path     string
	at, size int64
}

type job struct {
	part
	file   os.FileInfo
	done   chan struct{} // is closed when digest or err is set
	digest []byte
	err    error
}

// A hasher computes the SHA-256 of parts of files on all processors, in the order in which they were started.
//
// All digests of one path are of the same unchanged file. Only the goroutine of the call uses start, finish and close.
type hasher struct {
	ctx   context.Context
	close context.CancelFunc     // ends the workers after their current read
	files map[string]os.FileInfo // as each was first seen
	jobs  map[part]*job          // those that were started and not finished

	mutex   sync.Mutex // guards the fields below
	queue   []*job
	workers int
}

func newHasher(ctx context.Context) *hasher {
	ctx, cancel := context.WithCancel(ctx)
	return &hasher{ctx: ctx, close: cancel, files: map[string]os.FileInfo{}, jobs: map[part]*job{}}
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
	h.jobs[p] = &job{part: p, file: h.files[p.path], done: make(chan struct{})}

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
	select {
	case <-h.ctx.Done():
		return nil, h.ctx.Err()
	case <-j.done:
	}
	if now, err := os.Stat(p.path); err != nil || !unchanged(j.file, now) {
		return nil, errChanged
	}
	return j.digest, j.err
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func (h *hasher) work() {
	buffer := make([]byte, readSize)
	for j := h.next(); j != nil; j = h.next() {
		j.digest, j.err = j.hash(h.ctx, buffer)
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

func (j *job) hash(ctx context.Context, buffer []byte) ([]byte, error) {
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
		piece := buffer[:min(j.size-done, readSize)]
		if _, err := file.ReadAt(piece, j.at+done); err != nil {
			return nil, err
		}
		state.Write(piece)
	}
	return state.Sum(nil), nil
}
