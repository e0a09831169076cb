package tally

import (
	"errors"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// UseCompilationCache keeps the compiled verifier in the folder dir, so that later processes
// start faster. Call it before any other function of this package. It creates a missing folder.
//
// The folder holds machine code that this process runs. The error therefore matches
// [ErrInvalid] if a user other than this one or root can write to the folder or replace it,
// and on a system without Unix modes. A damaged or unwritable folder is no error.
// In all these cases the package still works, and compiles the verifier again.
func UseCompilationCache(dir string) error {
	if dir == "" {
		return errorf(ErrInvalid, "the path of the compilation cache is empty; give a folder")
	}
	switch err := verifier.KeepCompiled(dir); {
	case errors.Is(err, verifier.ErrStarted):
		return errorf(ErrInvalid, "cannot use the compilation cache %q: %w; call UseCompilationCache once, before LoadTrust", dir, err)
	case err != nil:
		return errorf(ErrInvalid, "cannot use the compilation cache %q: %w; give a folder to which only this user can write", dir, err)
	}
	return nil
}
