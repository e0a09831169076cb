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
type watchedFiles struct {
	watch          *Watch
	question       Question // the caller's
	artifact, base folder
	digests        verifier.Digests

	firstChange, lastChange time.Time // since the last decision; zero if there was none
}

func watchFiles(w *Watch, q Question) (*watchedFiles, error) {
	f := &watchedFiles{watch: w, question: q}
	return f, f.check(q)
}

// check reads the folders of q, and adds their yes to the watch.
func (f *watchedFiles) check(q Question) error {
	c := f.watch.client
	_, out, err := c.check(f.watch.ctx, query{Question: q, digests: &f.digests}, c.postCheck)
	if lack, ok := errors.AsType[*Error](err); ok && out.Watch.LacksBase {
		lack.Remedy = "give its folder as BaseDir, or set AnyBase to run the adapter on an unchecked base"
	}
	if err != nil {
		return err
	}
	if read := out.Watch.Folders.Artifact; read.Path != "" {
		f.artifact.checkedFolder, q.Dir, q.Root = read, "", read.Root
	}
	if read := out.Watch.Folders.Base; read.Path != "" {
		f.base.checkedFolder, q.BaseDir, q.BaseRoot = read, "", read.Root
	}
	return f.watch.add(query{Question: q, repeat: out.Watch.Repeat}, f.base.Path)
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

// look reports whether any entry has changed. Only the files of a manifest make a decision due.
func (f *watchedFiles) look(now time.Time) (changed bool) {
	for _, folder := range []*folder{&f.artifact, &f.base} {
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

// decide checks the folders again if their content has changed. A base that the adapter named
// stays the same, because the program has been given its path.
func (f *watchedFiles) decide() error {
	artifactDiffers, err := f.artifact.differs(f.watch.ctx, &f.digests)
	if err != nil {
		return err
	}
	baseDiffers, err := f.base.differs(f.watch.ctx, &f.digests)
	if err != nil || !artifactDiffers && !baseDiffers {
		return err
	}
	q := f.question
	f.artifact.ask(&q.Dir, &q.Root)
	f.base.ask(&q.BaseDir, &q.BaseRoot)
	return f.check(q)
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

// stampEntries reports whether anything differs. It is all that a watch does while nothing changes.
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
