//go:build unix

package verifier

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

const returns = "\x00asm\x01\x00\x00\x00" +
	"\x01\x04\x01\x60\x00\x00" + // one type
	"\x03\x02\x01\x00" + // one function
	"\x07\x0a\x01\x06_start\x00\x00" + // its export
	"\x0a\x04\x01\x02\x00\x0b" // its empty body

// privateFolder does not depend on the umask, unlike t.TempDir.
func privateFolder(t *testing.T) string {
	folder := t.TempDir()
	check(t, os.Chmod(folder, 0o700))
	return folder
}

// start does what a new process does, and returns the path of the kept machine code, or "".
func start(t *testing.T, folder string) string {
	t.Helper()
	cache := must(openCache(folder, []byte(returns)))
	if got, err := compile([]byte(returns), cache).run(t.Context(), Call{}); err != nil || got.Status != 0 {
		t.Fatalf("status %d: %v", got.Status, err)
	}
	if kept := must(filepath.Glob(folder + "/*/*/*[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]")); len(kept) == 1 {
		return kept[0]
	}
	return ""
}

func TestLaterStartUsesKeptCode(t *testing.T) {
	folder := privateFolder(t) + "/new/cache"
	file := must(os.Open(start(t, folder))) // An open file keeps its inode number.
	defer file.Close()
	if !os.SameFile(must(file.Stat()), must(os.Stat(start(t, folder)))) {
		t.Error("the module was compiled again")
	}
}

func TestDamagedCodeIsReplaced(t *testing.T) {
	folder := privateFolder(t)
	path := start(t, folder)
	good := must(os.ReadFile(path))
	damaged := [][]byte{nil, good[:len(good)/2]}
	for at := 0; at < len(good); at += 3 {
		changed := bytes.Clone(good)
		changed[at] ^= 0x40
		damaged = append(damaged, changed)
	}
	for _, data := range damaged {
		write(t, path, data)
		if !bytes.Equal(must(os.ReadFile(start(t, folder))), good) {
			t.Fatalf("the cache still has %x", data)
		}
	}
}

// A file in place of a folder is an obstacle for root too.
func TestUnwritableCacheDoesNotPreventStart(t *testing.T) {
	for depth := 1; depth <= 3; depth++ {
		folder := privateFolder(t) + "/cache"
		path := start(t, folder)
		for range depth {
			path = filepath.Dir(path)
		}
		check(t, os.RemoveAll(path))
		write(t, path, nil)
		start(t, folder)
	}
}

func TestCacheThatOthersCanChangeIsRefused(t *testing.T) {
	top := privateFolder(t)
	folder := top + "/cache"
	entry := start(t, folder)
	check(t, os.Symlink(folder, top+"/link"))
	refused := func(why string) {
		t.Helper()
		for _, name := range []string{folder, top + "/link"} {
			if _, err := openCache(name, []byte(returns)); !errors.Is(err, errShared) {
				t.Errorf("%s: the error is %v", why, err)
			}
		}
	}
	for path := entry; path != filepath.Dir(top); path = filepath.Dir(path) {
		for _, mode := range []os.FileMode{0o720, 0o702} {
			check(t, os.Chmod(path, mode))
			refused(mode.String() + " " + path)
		}
		check(t, os.Chmod(path, 0o755))
		if os.Geteuid() == 0 && os.Chown(path, 1, -1) == nil {
			refused("the owner of " + path)
			check(t, os.Chown(path, 0, -1))
		}
	}
	check(t, os.Chmod(top, os.ModeSticky|0o777))
	start(t, folder)
	check(t, os.Chmod(folder, os.ModeSticky|0o777))
	refused("a sticky folder")
	check(t, os.Chmod(folder, 0o700))

	own := filepath.Dir(filepath.Dir(entry))
	check(t, os.RemoveAll(own))
	check(t, os.Symlink(privateFolder(t), own))
	refused("a link to another folder")
}

func TestCacheAfterFirstCallIsAnError(t *testing.T) {
	expect(t, 0, Call{Args: []string{"interface"}})
	if err := KeepCompiled(privateFolder(t)); !errors.Is(err, ErrStarted) {
		t.Errorf("the error is %v", err)
	}
}
