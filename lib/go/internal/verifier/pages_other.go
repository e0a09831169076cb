//go:build unix && !linux

package verifier

func avoidHugePages([]byte) {}
