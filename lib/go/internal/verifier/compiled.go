package verifier

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// ErrStarted means that the module was first used without the folder that [KeepCompiled] was given.
var ErrStarted = errors.New("the verifier is already in use")

var errShared = errors.New("another user may be able to change")

// KeepCompiled starts to compile the module, or to load it from the folder in which an earlier process has kept it.
// It refuses a folder that another user could change. A folder that is damaged or cannot be written is no error.
func KeepCompiled(folder string) error {
	cache, err := openCache(folder, code)
	if err != nil {
		return err
	}
	if embedded(cache).cache != cache {
		return ErrStarted
	}
	return nil
}

// A cache is the folder in which wazero keeps the machine code of one module, or "" if there is none.
//
// wazero's own checksum omits the addresses of the functions, so each of its files has a SHA-256 in a file beside it.
type cache string

const digestSuffix = ".sha256"

// openCache returns the module's own folder in the given one. wazero creates it.
func openCache(folder string, code []byte) (cache, error) {
	if os.MkdirAll(folder, 0o700) != nil {
		return "", nil
	}
	// Only the resolved path is used from here on, so the owners of the links in it do not matter.
	folder, err := Path(folder)
	if err == nil {
		folder, err = filepath.EvalSymlinks(folder)
	}
	if err == nil {
		err = checkPrivate(folder, false)
	}
	for path := folder; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		err = checkPrivate(filepath.Dir(path), true)
	}
	if err != nil {
		return "", err
	}
	own := filepath.Join(folder, fmt.Sprintf("%x", sha256.Sum256(code)))
	// A folder that cannot be listed makes discardDamaged fail.
	return cache(own), filepath.WalkDir(own, func(path string, _ fs.DirEntry, _ error) error {
		if err := checkPrivate(path, false); errors.Is(err, errShared) {
			return err
		}
		return nil
	})
}

func checkPrivate(path string, allowSticky bool) error {
	info, err := os.Lstat(path)
	if err == nil && othersCanChange(info, allowSticky) {
		return fmt.Errorf("%w %q", errShared, path)
	}
	return err
}

// eachEntry passes the path and the SHA-256 of each of wazero's files to visit. An unreadable file has no digest.
func (c cache) eachEntry(visit func(path string, digest []byte) error) error {
	return filepath.WalkDir(string(c), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(path, digestSuffix) || strings.HasSuffix(path, ".tmp") {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return visit(path, nil)
		}
		return visit(path, fmt.Appendf(nil, "%x\n", sha256.Sum256(data)))
	})
}

// discardDamaged removes the files that do not match their digests. After an error, the cache must not be used.
func (c cache) discardDamaged() error {
	return c.eachEntry(func(path string, digest []byte) error {
		if kept, err := os.ReadFile(path + digestSuffix); err == nil && digest != nil && bytes.Equal(kept, digest) {
			return nil
		}
		return errors.Join(os.RemoveAll(path), os.RemoveAll(path+digestSuffix))
	})
}

// recordDigests writes the digests of new files. After a failure, the next process only compiles the module again.
func (c cache) recordDigests() {
	_ = c.eachEntry(func(path string, digest []byte) error {
		if _, err := os.Lstat(path + digestSuffix); err == nil {
			return nil
		}
		return os.WriteFile(path+digestSuffix, digest, 0o600)
	})
}
