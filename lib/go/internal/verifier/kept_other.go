//go:build !unix

package verifier

// keptDigests returns no folder, because this system has no Unix modes to show that one is private.
func keptDigests() string { return "" }
