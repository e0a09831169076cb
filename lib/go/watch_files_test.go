//go:build unix

package tally

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A steppedWatch looks at its files only when the test tells it to, by a clock that the test advances.
type steppedWatch struct {
	*Watch
	files *watchedFiles
	now   time.Time
}

func (f *fixture) openWatch(t *testing.T, q Question) *steppedWatch {
	t.Helper()
	q.Environment = "production"
	w, files, err := f.client.openWatch(t.Context(), q, 0)
	if err != nil {
		t.Fatal(err)
	}
	return &steppedWatch{w, files, time.Now()}
}

func (w *steppedWatch) pass(d time.Duration) {
	w.now = w.now.Add(d)
	w.files.step(w.now)
}

// settle lets the watch see a change, and decide about it.
func (w *steppedWatch) settle() {
	w.pass(lookPause)
	w.pass(quietTime)
}

func (w *steppedWatch) wantYes(t *testing.T, name string) {
	t.Helper()
	if answer, err := w.Answer(); err != nil || answer.Version != "model/scorer/version/"+name {
		t.Fatalf("got %q and the error %v, want a yes for scorer/%s", answer.Version, err, name)
	}
}

func (w *steppedWatch) wantEnded(t *testing.T, want error) {
	t.Helper()
	_, err := w.Answer()
	wantError(t, err, want)
}

// approveAdapter approves the folder NAME as scorer/NAME, with these members in its configuration.
func (f *fixture) approveAdapter(t *testing.T, name, members string) string {
	t.Helper()
	dir := writeWeights(t, f.Ledger, name, name)
	writeFile(t, dir+"/adapter_config.json", []byte(`{"peft_type": "LORA", `+members+`}`))
	f.Run(t, "register", "scorer/"+name, "--base=tiny-llama", name)
	approveVersion(t, f.Ledger, "scorer/"+name)
	return dir
}

func replaceFolder(to, from string) string {
	need(0, os.RemoveAll(to))
	need(0, os.CopyFS(to, os.DirFS(from)))
	return to
}

func TestAWatchChecksTheBaseOfAnAdapter(t *testing.T) {
	f := newFixture(t)
	t.Chdir(f.Path("adapter"))
	t.Setenv("HF_HUB_CACHE", f.Path("hub"))
	commit := strings.Repeat("c", 40)
	snapshot := f.Path("hub/models--acme--tiny/snapshots", commit)
	writeFile(t, f.Path("hub/models--acme--tiny/refs/v2"), []byte(commit))

	for name, test := range map[string]struct{ members, base string }{
		"absolute": {`"base_model_name_or_path": "` + f.Path("served") + `"`, f.Path("served")},
		"relative": {`"base_model_name_or_path": "../served"`, f.Path("served")},
		"cached":   {`"base_model_name_or_path": "acme/tiny", "revision": "v2"`, snapshot},
	} {
		t.Run(name, func(t *testing.T) {
			q := Question{Environment: "production", Dir: f.approveAdapter(t, name, test.members)}
			need(0, os.RemoveAll(test.base))
			_, err := f.client.Watch(t.Context(), q, 0)
			if wantError(t, err, ErrNotFound); !strings.Contains(fmt.Sprint(err), "BaseDir") || !strings.Contains(fmt.Sprint(err), "AnyBase") {
				t.Errorf("the error does not say what to give: %v", err)
			}
			need(f.client.Check(t.Context(), q))

			replaceFolder(test.base, f.Path("base"))
			w := f.openWatch(t, q)
			if !os.SameFile(need(os.Stat(w.BaseDir())), need(os.Stat(test.base))) || !filepath.IsAbs(w.BaseDir()) {
				t.Errorf("the base is %q, want %q", w.BaseDir(), test.base)
			}
			writeFile(t, test.base+"/tokenizer.json", []byte("another base"))
			w.settle()
			w.wantEnded(t, ErrMayNotRun)
			_, err = f.client.Watch(t.Context(), q, 0)
			wantError(t, err, ErrMayNotRun)

			if base := f.openWatch(t, Question{Dir: q.Dir, BaseDir: "../base"}).BaseDir(); !strings.HasSuffix(base, "/base") {
				t.Errorf("the base is %q, and not that of the question", base)
			}
			if base := f.openWatch(t, Question{Dir: q.Dir, AnyBase: true}).BaseDir(); base != "" {
				t.Errorf("the base is %q despite the waiver", base)
			}
		})
	}
}

func TestAWatchStaysOnItsFirstBase(t *testing.T) {
	f := newFixture(t)
	t.Setenv("HF_HUB_CACHE", f.Path("hub"))
	base, other, link := f.Path("base"), f.writeFolder("other", "weights"), f.Path("current")
	f.Run(t, "base", "register", "--base=other", other)
	naming := func(base string) string { return `"base_model_name_or_path": "` + base + `"` }
	one, two := f.approveAdapter(t, "one", naming(link)), f.approveAdapter(t, "two", naming(link))
	point := func(to string) {
		need(0, os.RemoveAll(link))
		need(0, os.Symlink(to, link))
	}
	open := func(t *testing.T, q Question) (w *steppedWatch, dir string) {
		point(base)
		q.Dir = replaceFolder(t.TempDir(), q.Dir)
		w = f.openWatch(t, q)
		w.settle()
		return w, q.Dir
	}

	t.Run("even if the new pair is approved", func(t *testing.T) {
		f.Run(t, "register", "scorer/next", "--base=other", writeWeights(t, f.Ledger, "next", "next"))
		approveVersion(t, f.Ledger, "scorer/next")
		served := replaceFolder(t.TempDir(), base)
		w, dir := open(t, Question{Dir: one, BaseDir: served})
		replaceFolder(dir, f.Path("next"))
		replaceFolder(served, other)
		w.settle()
		w.wantEnded(t, ErrMismatch)
	})
	t.Run("if a new adapter names another", func(t *testing.T) {
		stray := f.approveAdapter(t, "stray", naming(other))
		for _, given := range []string{"", base} {
			w, dir := open(t, Question{Dir: one, BaseDir: given})
			replaceFolder(dir, two)
			w.settle()
			w.wantYes(t, "two")
			replaceFolder(dir, stray)
			w.settle()
			w.wantEnded(t, ErrMismatch)
		}
	})
	t.Run("if a link moves", func(t *testing.T) {
		w, _ := open(t, Question{Dir: one})
		same := replaceFolder(t.TempDir(), base)
		point(same)
		w.settle()
		w.wantYes(t, "one")
		replaceFolder(same, other)
		w.settle()
		w.wantEnded(t, ErrMayNotRun)
	})
	t.Run("if a branch in the cache moves", func(t *testing.T) {
		download := func(digit, from string) {
			commit := strings.Repeat(digit, 40)
			replaceFolder(f.Path("hub/models--acme--tiny/snapshots", commit), from)
			writeFile(t, f.Path("hub/models--acme--tiny/refs/main"), []byte(commit))
		}
		download("a", base)
		w, _ := open(t, Question{Dir: f.approveAdapter(t, "cached", naming("acme/tiny"))})
		download("b", other)
		w.settle()
		w.wantEnded(t, ErrMayNotRun)
	})
}

func TestAnAdapterIsNoCheckedBase(t *testing.T) {
	f := newFixture(t)
	mid := writeWeights(t, f.Ledger, "mid", "mid")
	writeFile(t, mid+"/adapter_config.json", []byte(`{"peft_type": "LORA", "base_model_name_or_path": "absent"}`))
	f.Run(t, "base", "register", "--base=mid", mid)
	top := writeWeights(t, f.Ledger, "top", "top")
	writeFile(t, top+"/adapter_config.json", []byte(`{"peft_type": "LORA", "base_model_name_or_path": "`+mid+`"}`))
	f.Run(t, "register", "scorer/top", "--base=mid", top)
	approveVersion(t, f.Ledger, "scorer/top")
	for _, given := range []string{"", mid} {
		_, err := f.client.Watch(t.Context(), Question{Environment: "production", Dir: top, BaseDir: given}, 0)
		wantError(t, err, ErrNotFound)
		f.openWatch(t, Question{Dir: top, BaseDir: given, AnyBase: true}).wantYes(t, "top")
	}
}

func TestAWatchNoticesChangedFiles(t *testing.T) {
	f := newFixture(t)
	const config = `"base_model_name_or_path": "absent"`
	one, two, revoked := f.approveAdapter(t, "one", config), f.approveAdapter(t, "two", config), f.approveAdapter(t, "bad", config)
	f.Run(t, "revoke", "scorer/bad", "--key=bob", "--with=carol", "--cause=safety")
	const weights = "/adapter_model.safetensors"
	open := func(t *testing.T) (w *steppedWatch, dir, base string) {
		dir, base = replaceFolder(t.TempDir(), one), replaceFolder(t.TempDir(), f.Path("base"))
		w = f.openWatch(t, Question{Dir: dir, BaseDir: base})
		w.settle()
		return w, dir, base
	}
	touch := func(path string, now time.Time) { need(0, os.Chtimes(path, now, now)) }
	failServer := func(t *testing.T) {
		f.alter(t, "/v1/check", func(response *httptest.ResponseRecorder) {
			response.Code = http.StatusServiceUnavailable
			response.Body.Reset()
		})
	}

	t.Run("by itself, even before its first look", func(t *testing.T) {
		dir := replaceFolder(t.TempDir(), one)
		f.alter(t, "/v1/check", func(*httptest.ResponseRecorder) { // the files have been hashed
			f.change.Store(nil)
			replaceFolder(dir, revoked)
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wantError(t, need(f.client.Watch(ctx, Question{Environment: "production", Dir: dir, AnyBase: true}, 0)).Wait(), ErrRevoked)
	})
	t.Run("after the folder is quiet", func(t *testing.T) {
		w, dir, _ := open(t)
		need(0, os.Remove(dir+weights))
		w.pass(lookPause)
		w.pass(quietTime - time.Millisecond)
		replaceFolder(dir, revoked)
		w.pass(lookPause)
		w.wantYes(t, "one")
		w.pass(quietTime)
		w.wantEnded(t, ErrRevoked)
	})
	t.Run("in a folder that is never quiet", func(t *testing.T) {
		w, dir, _ := open(t)
		replaceFolder(dir, revoked)
		for range decideLimit/lookPause + 1 {
			w.wantYes(t, "one")
			touch(dir+weights, w.now)
			w.pass(lookPause)
		}
		w.wantEnded(t, ErrRevoked)
	})
	t.Run("behind a link", func(t *testing.T) {
		link := t.TempDir() + "/current"
		need(0, os.Symlink(one, link))
		w := f.openWatch(t, Question{Dir: link, AnyBase: true})
		w.settle()
		need(0, os.Remove(link))
		need(0, os.Symlink(revoked, link))
		w.settle()
		w.wantEnded(t, ErrRevoked)
	})
	t.Run("in a folder that was empty", func(t *testing.T) {
		w, dir, _ := open(t)
		need(0, os.MkdirAll(dir+"/a/b", 0o700))
		w.settle()
		w.wantYes(t, "one")
		writeFile(t, dir+"/a/b/code.py", []byte("pass"))
		w.settle()
		w.wantEnded(t, ErrAbsent)
	})
	t.Run("and ends without an answer for them", func(t *testing.T) {
		w, dir, _ := open(t)
		failServer(t)
		replaceFolder(dir, two)
		w.settle()
		w.wantEnded(t, ErrBusy)
	})
	t.Run("and ends if it cannot read them", func(t *testing.T) {
		w, dir, _ := open(t)
		need(0, os.Symlink("absent", dir+"/link"))
		w.settle()
		w.wantEnded(t, ErrInvalid)
	})
	t.Run("but needs no server for the same content", func(t *testing.T) {
		w, dir, base := open(t)
		failServer(t)
		writeFile(t, dir+"/.cache/huggingface/download", nil)
		writeFile(t, base+"/.DS_Store", nil)
		if w.pass(lookPause); !w.files.firstChange.IsZero() {
			t.Error("ignored files make a decision due")
		}
		for _, change := range []func(){
			func() { touch(dir+weights, w.now) },
			func() { need(0, os.RemoveAll(dir)) },
			func() { need(0, os.Mkdir(dir, 0o700)) },
			func() { replaceFolder(dir, one) },
		} {
			change()
			w.settle()
			w.wantYes(t, "one")
		}
	})
	t.Run("on a base that is gone", func(t *testing.T) {
		w, dir, base := open(t)
		need(0, os.RemoveAll(base))
		replaceFolder(dir, two)
		w.settle()
		w.wantYes(t, "two")
	})
	t.Run("and stops comparing inodes that are not stable", func(t *testing.T) {
		w, dir, _ := open(t)
		for _, wantDue := range []bool{true, false} {
			for _, seen := range []stamps{w.files.artifact.entries, w.files.artifact.files} {
				stamp := seen[dir+weights]
				stamp.Inode++
				seen[dir+weights] = stamp
			}
			if w.pass(lookPause); w.files.firstChange.IsZero() == wantDue {
				t.Errorf("a decision is due: %v", !wantDue)
			}
			w.pass(quietTime)
		}
		replaceFolder(dir, revoked)
		w.settle()
		w.wantEnded(t, ErrRevoked)
	})
	t.Run("of at most eight sets", func(t *testing.T) {
		w, dir, _ := open(t)
		for range maxLeases - 1 {
			w.leases = append(w.leases, w.leases[0])
		}
		replaceFolder(dir, two)
		w.settle()
		w.wantEnded(t, ErrMismatch)
	})
	t.Run("and follows both answers", func(t *testing.T) {
		w, dir, _ := open(t)
		for _, name := range []string{"two", "one", "two"} {
			replaceFolder(dir, f.Path(name))
			w.settle()
			w.wantYes(t, name)
		}
		if len(w.leases) != 2 {
			t.Errorf("the watch follows %d answers", len(w.leases))
		}
		f.Run(t, "quarantine", "scorer/one", "--key=bob", "--cause=safety")
		wantError(t, w.Wait(), ErrBlocked)
	})
}

// The ledger knows these weights only through the watch's question, which must outlast the files.
func TestAWatchRepeatsTheDigestsThatARegistrationOmits(t *testing.T) {
	f := newFixture(t)
	dir := writeWeights(t, f.Ledger, "copy", "the same weights")
	need(0, f.client.call(t.Context(), http.MethodPost, "/v1/commands/register", map[string]any{
		"event_id": "019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37",
		"options":  map[string]string{"model": "scorer", "version": "copy", "base": "tiny-llama"},
		"artifact": map[string]Hash{"manifest_root": folderRoot(t, f.Ledger, dir)},
	}, nil))
	approveVersion(t, f.Ledger, "scorer/copy")
	w := f.openWatch(t, Question{Dir: dir, AnyBase: true})
	need(0, os.RemoveAll(dir))
	w.settle()
	w.wantYes(t, "copy")

	f.Run(t, "register", "scorer/original", "--base=tiny-llama", "--any-files", writeWeights(t, f.Ledger, "original", "the same weights"))
	f.Run(t, "revoke", "scorer/original", "--key=bob", "--with=carol", "--cause=safety")
	wantError(t, w.Wait(), ErrMayNotRun)
}

func TestAWatchFollowsOtherKindsOfFiles(t *testing.T) {
	f := newFixture(t)
	approve := func(name string, options ...string) {
		f.Run(t, append([]string{"register", "scorer/" + name}, options...)...)
		approveVersion(t, f.Ledger, "scorer/"+name)
	}
	endsAfter := func(t *testing.T, name string, q Question, change func()) {
		w := f.openWatch(t, q)
		w.settle()
		w.wantYes(t, name)
		change()
		w.settle()
		w.wantEnded(t, ErrMayNotRun)
	}

	t.Run("one GGUF file", func(t *testing.T) {
		path := writeFile(t, f.Path("single/m.gguf"), gguf("single")) + "/m.gguf"
		approve("single", "--base=tiny-llama", path)
		endsAfter(t, "single", Question{Dir: path}, func() { writeFile(t, path, gguf("other")) })
	})
	t.Run("the prompts of a hosted model", func(t *testing.T) {
		const gpt = "openai:gpt-4o-2024-08-06"
		dir := f.writeFolder("prompts", "system.txt")
		f.Run(t, "base", "register", "--base=gpt", "--hosted="+gpt)
		approve("hosted", "--base=gpt", "--hosted="+gpt, dir)
		endsAfter(t, "hosted", Question{Hosted: gpt, Dir: dir}, func() { f.writeFolder("prompts", "more.txt") })
	})
	t.Run("only a base", func(t *testing.T) {
		approve("named", "--base=tiny-llama", "adapter")
		q := Question{Version: "scorer/named", NoFiles: true, BaseDir: replaceFolder(f.Path("served"), f.Path("base"))}
		endsAfter(t, "named", q, func() { f.writeFolder("served", "more.txt") })
	})
	t.Run("an Ollama model with two identities", func(t *testing.T) {
		base := writeFile(t, f.Path("weights/model.gguf"), gguf("shared"))
		prompts := f.writeFolder("layers", "system.txt")
		dir := replaceFolder(f.Path("whole"), base)
		f.writeFolder("whole", "system.txt")
		f.Run(t, "base", "register", "--base=shared", base)
		f.Run(t, "register", "scorer/layers", "--prompts-for=base/shared", prompts)
		approve("whole", "--base=shared", dir)
		w := f.openWatch(t, Question{Dir: dir, BaseDir: base})
		w.wantYes(t, "whole")
		need(0, os.RemoveAll(dir))
		f.Run(t, "quarantine", "scorer/layers", "--key=bob", "--cause=safety")
		wantError(t, w.Wait(), ErrBlocked)
	})
}

// gguf returns a model with one tensor, which depends only on the seed.
func gguf(seed string) []byte {
	head := need(binary.Append([]byte("GGUF"), binary.LittleEndian, struct {
		Version                   uint32
		Tensors, Values, NameSize uint64
		Name                      byte
		Dimensions                uint32
		Length                    uint64
		Type                      uint32
		Offset                    uint64
		Padding                   [7]byte
	}{Version: 3, Tensors: 1, NameSize: 1, Name: 'w', Dimensions: 1, Length: 8}))
	return fmt.Appendf(head, "%s", sha256.Sum256([]byte(seed)))
}
