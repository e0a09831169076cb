package verifier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing/fstest"

	"github.com/tetratelabs/wazero"
	wasi "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/experimental/sysfs"
	"github.com/tetratelabs/wazero/sys"
)

// Memory is the module's folder for the Files of a [Call].
const Memory = "/.tally/"

const scratch = "/.tally-scratch"

// Path returns the module's path for a file or folder of this machine. The result is absolute, so the module cannot
// take it for an option or a manifest root.
func Path(path string) (string, error) {
	if filepath.Separator != '/' {
		return "", fmt.Errorf("cannot read %q: folders require a Unix system: %w", path, errors.ErrUnsupported)
	}
	if path == "" {
		return "", fmt.Errorf("the path is empty: %w", fs.ErrInvalid)
	}
	if !filepath.IsAbs(path) {
		current, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = current + "/" + path
	}
	// wazero drops "link/..", whereas a loader goes to the parent of the link's target. Later links stay, because the
	// name of a .gguf file is a part of its manifest.
	if at := strings.LastIndex(path+"/", "/../"); at >= 0 {
		end := at + len("/..")
		parent, err := filepath.EvalSymlinks(path[:end])
		if err != nil {
			return "", err
		}
		path = parent + path[end:]
	}
	return filepath.Clean(path), nil
}

// isOnHost reports whether a path of the module means the same file on this machine.
func isOnHost(path string) bool {
	return filepath.IsAbs(path) && path == filepath.Clean(path) &&
		!strings.HasPrefix(path, Memory) && !strings.HasPrefix(path, scratch+"/")
}

// withFiles mounts the files of a call. It mounts the machine's root and not only a model's folder, because the
// links and the unfinished downloads of a Hugging Face snapshot are outside that folder.
func withFiles(ctx context.Context, config wazero.ModuleConfig, call Call) wazero.ModuleConfig {
	memory := fstest.MapFS{}
	for name, data := range call.Files {
		memory[name] = &fstest.MapFile{Data: data}
	}
	mounts := wazero.NewFSConfig().WithFSMount(memory, filepath.ToSlash(filepath.Clean(Memory)))
	if call.Host {
		mounts = mounts.(sysfs.FSConfig).WithSysFSMount(cancellable{&sysfs.ReadFS{FS: sysfs.DirFS("/")}, ctx}, "/")
		folder := keptDigests()
		if folder != "" {
			mounts = mounts.WithDirMount(folder, folder)
		}
		// Without the variable, the module would look below HOME, in a folder that the host has refused.
		config = config.WithEnv("TALLY_DIGESTS", cmp.Or(folder, "off"))
	}
	if call.AsLoader {
		config = withLoaderEnvironment(config)
	}
	if call.Scratch != "" {
		mounts = mounts.WithDirMount(call.Scratch, scratch)
		config = config.WithEnv("TMPDIR", scratch)
	}
	return config.WithFSConfig(mounts)
}

func withLoaderEnvironment(config wazero.ModuleConfig) wazero.ModuleConfig {
	for _, name := range []string{"HF_HUB_CACHE", "HUGGINGFACE_HUB_CACHE", "HF_HOME", "XDG_CACHE_HOME", "HOME"} {
		config = config.WithEnv(name, os.Getenv(name))
	}
	// Unlike os.Getwd, this gives a path without links, so ".." has the same meaning for wazero as for a loader.
	if current, err := syscall.Getwd(); err == nil {
		config = config.WithEnv("PWD", current)
	}
	return config
}

// A cancellable file system fails after its context has ended, which stops the walk of a large folder.
type cancellable struct {
	wasi.FS
	ctx context.Context
}

func (c cancellable) OpenFile(path string, flag wasi.Oflag, mode fs.FileMode) (wasi.File, wasi.Errno) {
	if c.ctx.Err() != nil {
		return nil, wasi.EIO
	}
	return c.FS.OpenFile(path, flag, mode)
}

func (c cancellable) Lstat(path string) (sys.Stat_t, wasi.Errno) {
	if c.ctx.Err() != nil {
		return sys.Stat_t{}, wasi.EIO
	}
	return c.FS.Lstat(path)
}
