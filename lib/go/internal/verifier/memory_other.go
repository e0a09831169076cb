//go:build !unix

package verifier

// mapZeros refuses, so that the memory comes from Go's heap.
func mapZeros(int) (data []byte, unmap func()) { return nil, nil }
