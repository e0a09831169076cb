package verifier

import (
	"io/fs"
	"time"

	"github.com/tetratelabs/wazero/sys"
)

// clockTick bounds the resolution of a file system's times. A second write within it may leave the times as they are.
const clockTick = 2 * time.Second

// A Stamp is what stat shows of a file. A write changes it, even if the writer restores the modification time.
type Stamp struct {
	Device, Inode           uint64
	Size, Modified, Changed int64 // the times are nanoseconds since 1970
}

// StampOf returns the stamp of a file.
func StampOf(file fs.FileInfo) Stamp {
	stat := sys.NewStat_t(file)
	return Stamp{stat.Dev, stat.Ino, stat.Size, stat.Mtim, stat.Ctim}
}

// Digests has the digests of whole files, so that a later [Call] hashes only the files whose stamps have changed.
// The zero value is empty. Only one call at a time may use it.
type Digests struct {
	byPath map[string]stampedDigest
}

type stampedDigest struct {
	stamp  Stamp // from before the file was read
	digest []byte
}

func (j *job) isWholeFile() bool { return j.at == 0 && j.size == j.file.Size() }

// load reports whether it has set the job's digest.
func (d *Digests) load(j *job) bool {
	if d == nil || !j.isWholeFile() {
		return false
	}
	kept, ok := d.byPath[j.path]
	if !ok || kept.stamp != StampOf(j.file) {
		return false
	}
	j.digest = kept.digest
	return true
}

// store keeps the digest of a finished job, unless the file was so new that its stamp could miss a write.
func (d *Digests) store(j *job) {
	stamp := StampOf(j.file)
	if d == nil || j.err != nil || !j.isWholeFile() || j.started.Sub(time.Unix(0, stamp.Changed)).Abs() < clockTick {
		return
	}
	if d.byPath == nil {
		d.byPath = map[string]stampedDigest{}
	}
	d.byPath[j.path] = stampedDigest{stamp, j.digest}
}
