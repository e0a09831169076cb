//go:build !unix

package verifier

import "os"

// keptDigests returns no folder, because this system has no Unix modes to show that one is private.
func keptDigests() string { return "" }

// othersCanChange is true for the same reason.
func othersCanChange(os.FileInfo, bool) bool { return true }
