package tally

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"tally.example/tally.git/lib/go/internal/verifier"
)

const (
	lookPause   = time.Second      // between two comparisons of the stamps
	quietTime   = 3 * time.Second  // without a difference, after which a copy counts as finished
	decideLimit = 30 * time.Second // after the first difference, even if the folders are never quiet
)

// watched is what the module tells a watch besides the answer.
type watched struct {
	Folders   struct{ Artifact, Base checkedFolder } `json:"folders"`
	Repeat    string                                 `json:"repeat"`
	NeedsBase bool                                   `json:"needs_base"`
	BaseName  string                                 `json:"base_name"`  // in the adapter's configuration
	LacksBase bool                                   `json:"lacks_base"` // only the lack of a base has prevented the yes
}

// A checkedFolder is zero if the question had no such folder.
type checkedFolder struct {
	Path string `json:"path"`
	Root Hash   `json:"manifest_root"`
}

// watchedFiles keeps a watch's answers in step with its folders. One goroutine uses it.
//
// Stamps only say when to look at the content. The content decides, by comparison with the roots
// that the check itself computed, so no change can fall between the check and the first stamps.
//
// New files get a yes only on the first base. The program may keep the old base in memory and load
// only the new adapter, or the reverse, and no check has covered such a pair.
type watchedFiles struct {
	watch          *Watch
	question       Question // the caller's
	artifact, base folder
	baseName       string // by which the adapter's configuration leads to the base, or ""
	moved          folder // where that name leads now, unless that is the base's folder
	digests        verifier.Digests

	firstChange, lastChange time.Time // since the last decision; zero if there was none
}

func watchFiles(w *Watch, q Question) (*watchedFiles, error) {
	f := &watchedFiles{watch: w, question: q}
	read, err := f.check(q)
	if err != nil {
		return nil, err
	}
	if base := read.Folders.Base.Path; base != "" && read.BaseName != "" {
		named, err := f.locate(read.BaseName)
		if err != nil {
			return nil, err
		}
		if q.BaseDir == "" || isSameFile(named, base) {
			f.baseName = read.BaseName
		}
	}
	return f, f.add(q, read)
}

func isSameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

// locate returns the folder in which a loader would now find the base of that name, or "".
func (f *watchedFiles) locate(name string) (string, error) {
	var found struct{ Path string }
	err := runVerifier(f.watch.ctx, verifier.Call{Args: []string{"base", name}, Host: true, AsLoader: true}, &found)
	return found.Path, err
}

// check reads the folders of q, and asks about them.
func (f *watchedFiles) check(q Question) (watched, error) {
	c := f.watch.client
	_, out, err := c.check(f.watch.ctx, query{Question: q, digests: &f.digests}, c.postCheck)
	if lack, ok := errors.AsType[*Error](err); ok && out.Watch.LacksBase {
		lack.Remedy = "give a whole model's folder as BaseDir, or set AnyBase to run the adapter on an unchecked base"
	}
	return out.Watch, err
}

// add adds the yes of a check to the watch.
func (f *watchedFiles) add(q Question, read watched) error {
	if artifact := read.Folders.Artifact; artifact.Path != "" {
		f.artifact.checkedFolder, q.Dir, q.Root = artifact, "", artifact.Root
	}
	if base := read.Folders.Base; base.Path != "" {
		f.base.checkedFolder, q.BaseDir, q.BaseRoot = base, "", base.Root
	}
	return f.watch.add(query{Question: q, repeat: read.Repeat}, f.base.Path)
}

func (f *watchedFiles) follow() {
	for {
		f.step(time.Now())
		select {
		case <-f.watch.Done():
			return
		case <-time.After(lookPause):
		}
	}
}

// step looks at the stamps, and decides if that is due. The first step always finds a difference.
// Its decision hashes only the files whose digests are not kept.
func (f *watchedFiles) step(now time.Time) {
	if err := f.followName(); err != nil {
		f.watch.end(err)
		return
	}
	f.look(now)
	isQuiet, isOverdue := now.Sub(f.lastChange) >= quietTime, now.Sub(f.firstChange) >= decideLimit
	if f.firstChange.IsZero() || !isQuiet && !isOverdue {
		return
	}
	switch err := f.decide(); {
	case err == nil && isQuiet:
		f.firstChange = time.Time{}
	case err == nil: // a stamp this new can miss a further write, so another decision follows
		f.firstChange = now
	case !isOverdue && !errors.Is(err, ErrMayNotRun) && f.look(now): // a writer disturbed the reading
	default:
		f.watch.end(err)
	}
}

// followName notices that a link or a branch in the cache has moved. The base's folder still counts,
// because the program has been given its path. Nothing can be loaded by a name that leads nowhere.
func (f *watchedFiles) followName() error {
	if f.baseName == "" {
		return nil
	}
	path, err := f.locate(f.baseName)
	if path == f.base.Path {
		f.moved = folder{}
	} else if path != "" && path != f.moved.Path {
		f.moved = folder{checkedFolder: checkedFolder{path, f.base.Root}}
	}
	return err
}

// look reports whether any entry has changed. Only the files of a manifest make a decision due.
func (f *watchedFiles) look(now time.Time) (changed bool) {
	for _, folder := range []*folder{&f.artifact, &f.base, &f.moved} {
		if folder.Path == "" || !folder.stampEntries() {
			continue
		}
		changed = true
		if folder.stampFiles(f.watch.ctx) {
			if f.lastChange = now; f.firstChange.IsZero() {
				f.firstChange = now
			}
		}
	}
	return changed
}

// decide checks the folders again if their content has changed.
func (f *watchedFiles) decide() error {
	var changed *folder // a base takes precedence
	for _, folder := range []*folder{&f.artifact, &f.moved, &f.base} {
		if differs, err := folder.differs(f.watch.ctx, &f.digests); err != nil {
			return err
		} else if differs {
			changed = folder
		}
	}
	if changed == nil {
		return nil
	}
	q := f.question
	f.artifact.ask(&q.Dir, &q.Root)
	if changed == &f.moved {
		q.BaseDir, q.BaseRoot = f.moved.Path, Hash{}
	} else {
		f.base.ask(&q.BaseDir, &q.BaseRoot)
	}
	read, err := f.check(q)
	base := read.Folders.Base
	switch {
	case errors.Is(err, ErrMayNotRun): // the ledger's no says the most
		return err
	case changed != &f.artifact, base.Path != "" && f.base.Path != "" && base.Root != f.base.Root:
		return errorf(ErrMismatch, "the base model has changed, and either version may be loaded; "+
			"load the model again under a new watch")
	case read.LacksBase, err == nil && !f.coversBaseOf(read):
		return errorf(ErrMismatch, "the new adapter needs a base that was not checked; "+
			"load the model again under a new watch")
	case err != nil:
		return err
	}
	return f.add(q, read)
}

// coversBaseOf reports whether new files would be loaded on the watch's base.
func (f *watchedFiles) coversBaseOf(read watched) bool {
	switch {
	case !read.NeedsBase || f.question.AnyBase:
		return true
	case f.baseName != "":
		return read.BaseName == f.baseName
	}
	return f.base.Path != "" || f.question.BaseRoot != Hash{}
}

// A folder is a model's folder or GGUF file, with the stamps of its latest look.
type folder struct {
	checkedFolder
	entries stamps // of everything in it, including ignored files
	files   stamps // of the files of its manifest
	isGone  bool   // it is missing or has no files, so nothing else can be loaded from it

	renumbered    bool // a file has got another inode, and nothing else, since the last decision
	ignoresInodes bool // the file system does not keep them
}

type stamps map[string]verifier.Stamp

// add follows links. The stamp of a file that cannot be examined is zero.
func (s stamps) add(path string) {
	s[path] = verifier.Stamp{}
	if file, err := os.Stat(path); err == nil {
		s[path] = verifier.StampOf(file)
	}
}

func sameButInode(a, b verifier.Stamp) bool {
	a.Device, a.Inode = b.Device, b.Inode
	return a == b
}

func (f *folder) same(a, b verifier.Stamp) bool {
	return a == b || f.ignoresInodes && sameButInode(a, b)
}

// stampEntries reports whether anything differs. It reads no file.
func (f *folder) stampEntries() bool {
	entries := stamps{}
	entries.add(f.Path)
	// The slash makes the walk follow a link to the folder. A failure shows as missing entries.
	_ = filepath.WalkDir(f.Path+"/", func(path string, _ fs.DirEntry, _ error) error {
		entries.add(path)
		return nil
	})
	differs := !maps.EqualFunc(f.entries, entries, f.same)
	f.entries = entries
	return differs
}

// stampFiles asks the module which files count, and reports whether they differ.
func (f *folder) stampFiles(ctx context.Context) bool {
	var listing struct{ Files []string }
	err := runVerifier(ctx, verifier.Call{Args: []string{"files", "model", f.Path}, Host: true}, &listing)
	files := stamps{}
	for _, name := range listing.Files {
		files.add(filepath.Join(f.Path, name))
	}
	// A GGUF file stands for a folder. Without a listing, every entry counts until the decision.
	if file, _ := os.Stat(f.Path); err != nil || file == nil || !file.IsDir() {
		files = f.entries
	}
	f.isGone = errors.Is(err, ErrNotFound)
	for path, stamp := range files {
		if old, ok := f.files[path]; ok && old != stamp && sameButInode(old, stamp) {
			f.renumbered = true
		}
	}
	differs := !maps.EqualFunc(f.files, files, f.same)
	f.files = files
	return differs
}

// differs reports whether the folder has other content than was checked.
func (f *folder) differs(ctx context.Context, digests *verifier.Digests) (bool, error) {
	if f.Path == "" || f.isGone {
		return false, nil
	}
	var present checkedFolder
	if err := runVerifier(ctx, verifier.Call{Args: []string{"root", f.Path}, Host: true, Digests: digests}, &present); err != nil {
		return false, err
	}
	f.ignoresInodes = f.ignoresInodes || f.renumbered && present.Root == f.Root
	f.renumbered = false
	return present.Root != f.Root, nil
}

// ask puts the folder into a question. One that is gone may still be loaded, so its root stands in.
func (f *folder) ask(dir *string, root *Hash) {
	if f.isGone {
		*dir, *root = "", f.Root
	} else if f.Path != "" {
		*dir = f.Path
	}
}
