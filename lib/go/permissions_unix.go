//go:build unix

package tally

import (
	"io/fs"
	"os"
	"syscall"
)

// hasOtherOwner reports whether a file belongs to neither this user nor root.
func hasOtherOwner(info fs.FileInfo) bool {
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner != os.Geteuid() && owner != 0
}

// permits reports whether a file has any of the permissions.
func permits(info fs.FileInfo, permissions fs.FileMode) bool { return info.Mode()&permissions != 0 }
