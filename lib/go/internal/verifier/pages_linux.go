package verifier

import "syscall"

// avoidHugePages prevents transparent huge pages, with which the use of one byte would cost 2 MiB.
func avoidHugePages(data []byte) {
	_ = syscall.Madvise(data, syscall.MADV_NOHUGEPAGE) // It fails if the kernel has no such pages.
}
