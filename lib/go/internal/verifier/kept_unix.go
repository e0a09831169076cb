//go:build unix

package verifier

import (
	"os"
	"path/filepath"
	"syscall"
)

// keptDigests returns the folder in which gates keep weight digests (docs/reference/files.md), or "".
//
// WASI shows the module neither owners nor modes, so the host accepts only a folder that is closed to other users.
func keptDigests() string {
	folder := os.Getenv("TALLY_DIGESTS")
	if data := os.Getenv("XDG_DATA_HOME"); folder == "" && data != "" {
		folder = filepath.Join(data, "tally/digests")
	}
	if folder == "" {
		folder = filepath.Join(os.Getenv("HOME"), ".local/share/tally/digests")
	}
	if !filepath.IsAbs(folder) {
		return ""
	}
	folder = filepath.Clean(folder)
	if info := ownFolder(folder); info == nil || info.Mode().Perm() != 0o700 {
		return ""
	}
	// A mount that cannot be opened would fail the call.
	opened, err := os.Open(folder)
	if err != nil {
		return ""
	}
	opened.Close()
	return folder
}

// ownFolder returns nil unless this user or root owns the folder. It creates a missing one, but not in a folder of
// another user.
func ownFolder(path string) os.FileInfo {
	info, err := os.Stat(path)
	if os.IsNotExist(err) && ownFolder(filepath.Dir(path)) != nil {
		_ = os.Mkdir(path, 0o700) // Another call may have created it.
		info, err = os.Stat(path)
	}
	if err != nil || !info.IsDir() || hasOtherOwner(info) {
		return nil
	}
	return info
}

func hasOtherOwner(info os.FileInfo) bool {
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner != os.Geteuid() && owner != 0
}

// othersCanChange reports whether a user other than this one or root might change a file or folder. With allowSticky,
// it accepts a folder such as /tmp, in which others can add entries but not replace them.
func othersCanChange(info os.FileInfo, allowSticky bool) bool {
	if hasOtherOwner(info) || !(info.IsDir() || info.Mode().IsRegular()) {
		return true
	}
	return info.Mode().Perm()&0o022 != 0 && !(allowSticky && info.Mode()&os.ModeSticky != 0)
}
