//go:build unix

package verifier

import (
	"bytes"
	"crypto/sha256"
	"os"
	"testing"
	"time"
)

// A kept digest is replaced with a false one, which shows whether the hasher has read the file.
func TestDigestsSpareUnchangedFiles(t *testing.T) {
	path := write(t, t.TempDir()+"/weights", []byte("one"))
	var digests Digests
	hash := func(age time.Duration) []byte {
		h, whole := newHasher(t.Context()), part{path, 0, 3}
		defer h.close()
		h.digests = &digests
		h.start(whole)
		h.jobs[whole].started = time.Unix(0, StampOf(h.files[path]).Changed).Add(age)
		return must(h.finish(whole))
	}
	if hash(clockTick / 2); len(digests.byPath) != 0 {
		t.Fatal("the digest of a new file is kept")
	}
	hash(clockTick)
	kept := digests.byPath[path]
	digests.byPath[path] = stampedDigest{kept.stamp, []byte("false")}
	if string(hash(clockTick)) != "false" {
		t.Error("an unchanged file was hashed again")
	}

	modified := time.Unix(0, kept.stamp.Modified)
	for StampOf(must(os.Stat(path))) == kept.stamp { // until the file system's clock has advanced
		check(t, os.Chtimes(write(t, path, []byte("two")), modified, modified))
	}
	if want := sha256.Sum256([]byte("two")); !bytes.Equal(hash(clockTick), want[:]) {
		t.Error("a write that restored the modification time was missed")
	}
}
