//go:build unix

package verifier

import "syscall"

// mapZeros returns new pages and the function that releases them. Both are nil if the system refuses.
func mapZeros(size int) (data []byte, unmap func()) {
	data, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return nil, nil
	}
	avoidHugePages(data)
	return data, func() { _ = syscall.Munmap(data) } // It fails only for a range that is not mapped.
}
