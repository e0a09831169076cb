//go:build unix

package verifier

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path string, data []byte) string {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, data, 0o600))
	return path
}

// model returns files whose tensors are on both sides of each size at which the way of hashing changes.
func model() map[string][]byte {
	files := map[string][]byte{"config.json": []byte(`{"model_type": "llama"}`)}
	for shard := range byte(2) {
		var entries []string
		end := 0
		for i, size := range []int{1, 4095, 4096, readSize - 1, readSize, readSize + 1} {
			entries = append(entries,
				fmt.Sprintf(`"t%d.%d":{"dtype":"U8","shape":[%d],"data_offsets":[%d,%d]}`, shard, i, size, end, end+size))
			end += size
		}
		header, data := "{"+strings.Join(entries, ",")+"}", make([]byte, end)
		must(rand.NewChaCha8([32]byte{shard}).Read(data))
		start := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header...)
		files[fmt.Sprintf("model-%05d-of-00002.safetensors", shard+1)] = append(start, data...)
	}
	return files
}

// snapshot writes the model as a Hugging Face cache does, and returns a link to its folder.
func snapshot(t *testing.T) (link, blobs string) {
	top := t.TempDir()
	link, blobs = top+"/current", top+"/models--acme--m/blobs"
	check(t, os.MkdirAll(top+"/models--acme--m/snapshots/1", 0o700))
	check(t, os.Symlink("models--acme--m/snapshots/1", link))
	for name, data := range model() {
		blob := fmt.Sprintf("/%x", sha256.Sum256(data))
		write(t, blobs+blob, data)
		check(t, os.Symlink("../../blobs"+blob, link+"/"+name))
	}
	return link, blobs
}

func describe(folder string) Call {
	return Call{Args: []string{"registration", "--describe=version", folder}, Host: true}
}

func TestHostAndModuleHashAlike(t *testing.T) {
	inMemory := describe(Memory + "model")
	inMemory.Files = map[string][]byte{}
	for name, data := range model() {
		inMemory.Files["model/"+name] = data
	}
	link, _ := snapshot(t)
	if got, want := expect(t, 0, describe(link)).Stdout, expect(t, 0, inMemory).Stdout; !bytes.Equal(got, want) {
		t.Errorf("the host gives %s, and the module %s", got, want)
	}
}

func TestUnfinishedDownloadBehindLink(t *testing.T) {
	link, blobs := snapshot(t)
	write(t, blobs+"/0123.incomplete", nil)
	if got := expect(t, 1, describe(link)); !strings.Contains(got.Stderr, "unfinished") {
		t.Error(got.Stderr)
	}
}

func TestFilesAreHiddenWithoutHost(t *testing.T) {
	link, _ := snapshot(t)
	call := Call{Args: []string{"files", "model", link}}
	if got := must(Run(t.Context(), call)); got.Status == 0 {
		t.Errorf("the module has listed %s", got.Stdout)
	}
	call.Host = true
	expect(t, 0, call)
}

// A zipped pack is the only input for which the module tries to write.
func TestHostIsReadOnly(t *testing.T) {
	for _, c := range suiteCases(t) {
		if strings.HasSuffix(c.Proof, ".zip") && c.Expected.Status == 0 {
			if got := must(Run(t.Context(), c.call())); !strings.Contains(got.Stderr, "Read-only") {
				t.Errorf("status %d: %s", got.Status, got.Stderr)
			}
			return
		}
	}
	t.Fatal("the suite has no zipped pack")
}

func TestPathNamesWhatALoaderOpens(t *testing.T) {
	link, _ := snapshot(t)
	t.Chdir(link)
	for _, path := range []string{".", "..", "../1/", "config.json", link + "/..", link + "/../../blobs", "/../."} {
		got := must(Path(path))
		if !isOnHost(got) || !os.SameFile(must(os.Stat(got)), must(os.Stat(path))) {
			t.Errorf("%s became %s", path, got)
		}
	}
}

func TestDigestsAreKeptOnlyInPrivateFolder(t *testing.T) {
	link, _ := snapshot(t)
	call := caseNamed(t, "status-5-approved").call()
	call.Args[4] = link // The proof is for other files, but these are read first.
	for mode, want := range map[os.FileMode]int{0o700: 1, 0o770: 0, 0o707: 0} {
		folder := t.TempDir()
		check(t, os.Chmod(folder, mode))
		t.Setenv("TALLY_DIGESTS", folder)
		must(Run(t.Context(), call))
		if entries := must(os.ReadDir(folder)); len(entries) != want {
			t.Errorf("a folder with mode %o has %d entries", mode, len(entries))
		}
	}
}

func TestHasherReadsAbove4GiB(t *testing.T) {
	file := must(os.Create(t.TempDir() + "/sparse"))
	defer file.Close()
	h, p, want := newHasher(t.Context()), part{file.Name(), 1<<32 + 7, 4}, sha256.Sum256([]byte("data"))
	must(file.WriteAt([]byte("data"), p.at))
	h.start(p)
	if got := must(h.finish(p)); !bytes.Equal(got, want[:]) {
		t.Errorf("%x, want %x", got, want)
	}
}

func TestHasherNoticesReplacedFile(t *testing.T) {
	path := write(t, t.TempDir()+"/file", []byte("old"))
	h, p := newHasher(t.Context()), part{path, 0, 3}
	h.start(p)
	<-h.jobs[p].done
	check(t, os.Rename(write(t, path+".new", []byte("new")), path))
	if _, err := h.finish(p); !errors.Is(err, errChanged) {
		t.Errorf("the error is %v", err)
	}
}

func TestHasherStopsWithContext(t *testing.T) {
	path := write(t, t.TempDir()+"/sparse", nil)
	h, p := newHasher(t.Context()), part{path, 0, 1 << 40}
	check(t, os.Truncate(path, p.size))
	h.start(p)
	h.close()
	if _, err := h.finish(p); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}
