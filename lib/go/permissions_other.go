//go:build !unix

package tally

import "io/fs"

// This system has no Unix owners or modes to check.

func hasOtherOwner(fs.FileInfo) bool        { return false }
func permits(fs.FileInfo, fs.FileMode) bool { return false }
