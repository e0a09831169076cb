package tally

// This file resolves settings from the environment and a context. The C library follows the same
// rules, and tests/conformance/contexts.json tests both.

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const maxSettingsSize = 64 << 10 // in bytes

// settingNames are the variables that a context can set.
var settingNames = []string{
	"TALLY_CLUSTER", "TALLY_TRUST", "TALLY_KEY", "TALLY_LOG_CA",
	"TALLY_CERT", "TALLY_CERT_KEY", "TALLY_CA", "TALLY_RECEIPTS", "TALLY_ENDPOINT",
}

var contextName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)

// loadSettings returns the values of settingNames. An empty value is unset.
func loadSettings() (map[string]string, error) {
	settings := map[string]string{}
	folder, err := selectContext()
	if err == nil && folder != "" {
		settings, err = readContext(folder)
	}
	if err != nil {
		return nil, err
	}
	if variable("TALLY_GATEWAY") != "" {
		delete(settings, "TALLY_CLUSTER")
	}
	for _, name := range settingNames {
		if value := variable(name); value != "" {
			settings[name] = value
		} else if name == "TALLY_TRUST" || name == "TALLY_LOG_CA" {
			if info, err := os.Stat(settings[name]); err == nil && permits(info, 0o002) {
				return nil, errorf(ErrInvalid, "every user can write to %s, the context's %s; check its contents, "+
					"and run 'chmod o-w' on it", settings[name], name)
			}
		}
	}
	return settings, nil
}

// selectContext returns the folder of the context that applies, or "".
func selectContext() (string, error) {
	home := userFolder("XDG_CONFIG_HOME", ".config")
	name, source := variable("TALLY_CONTEXT"), "TALLY_CONTEXT"
	switch {
	case name == "none":
		return "", nil
	case filepath.IsAbs(name):
		return name, nil
	case name != "" && home == "":
		return "", errorf(ErrNotFound, "there is no folder for the context that TALLY_CONTEXT names; set HOME or XDG_CONFIG_HOME")
	case name == "":
		// A program that names its own ledger must not borrow the key of another.
		if home == "" || variable("TALLY_CLUSTER")+variable("TALLY_GATEWAY")+variable("TALLY_TRUST") != "" {
			return "", nil
		}
		source = filepath.Join(home, ".current")
		if _, err := os.Stat(source); err != nil {
			return "", nil // a service often has a home that it cannot enter
		}
		text, err := readProtected(source)
		if err != nil {
			return "", err
		}
		name = strings.TrimSpace(text)
	}
	if !contextName.MatchString(name) || name == "none" {
		return "", errorf(ErrInvalid, "%s does not hold the name of a context; choose one that 'tally context' lists", source)
	}
	return filepath.Join(home, name), nil
}

// readContext returns the settings of a context, with absolute paths.
func readContext(folder string) (map[string]string, error) {
	info, err := os.Stat(folder)
	if err != nil {
		return nil, pathError("the context ('tally context' lists them)", err)
	}
	if err := checkWriters(folder, info); err != nil {
		return nil, err
	}
	// filepath.Join would remove "..", which is wrong after a symbolic link.
	folder = strings.TrimRight(folder, "/") + "/"
	path := folder + "settings"
	text, err := readProtected(path)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		if problem := addSetting(settings, line, folder); problem != "" {
			return nil, errorf(ErrInvalid, "%s:%d: %s", path, i+1, problem)
		}
	}
	return settings, nil
}

// addSetting parses one line. A problem does not quote the line, which may hold a secret by mistake.
func addSetting(settings map[string]string, line, folder string) (problem string) {
	if strings.Contains(line, "\x00") {
		return "the line has a NUL byte; save the file as UTF-8"
	}
	line = strings.Trim(line, " \t\r")
	if line == "" || line[0] == '#' {
		return ""
	}
	name, value, found := strings.Cut(strings.TrimPrefix(line, "export "), "=")
	name, value = strings.Trim(name, " \t"), unquote(strings.Trim(value, " \t"))
	if !found || !slices.Contains(settingNames, name) {
		return "the line is not a setting; write NAME=VALUE with one of " + strings.Join(settingNames, ", ")
	}
	if _, repeated := settings[name]; repeated {
		return name + " is set twice; remove one of the lines"
	}
	isPath := name != "TALLY_CLUSTER" && name != "TALLY_ENDPOINT" && !(name == "TALLY_KEY" && strings.Contains(value, "://"))
	switch home := os.Getenv("HOME"); {
	case value == "" || !isPath || filepath.IsAbs(value):
	case !strings.HasPrefix(value, "~/"):
		value = folder + value
	case filepath.IsAbs(home):
		value = home + value[1:]
	default:
		return "the path begins with ~/, but HOME is not an absolute path; set HOME, or write the full path"
	}
	settings[name] = value
	return ""
}

// readProtected reads a small file that no other user can change.
func readProtected(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", pathError("the saved settings", err)
	}
	if err := checkWriters(path, info); err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSettingsSize {
		return "", errorf(ErrInvalid, "%s is not a regular file of at most %d KiB; replace it", path, maxSettingsSize>>10)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", pathError("the saved settings", err)
	}
	return string(text), nil
}

// checkWriters fails if another user can change a file or folder. In a sticky folder, such as a
// Kubernetes volume, others can add files but not replace them.
func checkWriters(path string, info fs.FileInfo) error {
	if hasOtherOwner(info) {
		return errorf(ErrInvalid, "%s belongs to another user; use your own context, or one that root owns", path)
	}
	isSticky := info.IsDir() && info.Mode()&fs.ModeSticky != 0
	if permits(info, 0o022) && !isSticky {
		return errorf(ErrInvalid, "other users can write to %s; check its contents, and run 'chmod go-w' on it", path)
	}
	return nil
}

// userFolder returns Tally's folder in an XDG base directory, or "" if the user has none.
func userFolder(name, belowHome string) string {
	if base := os.Getenv(name); filepath.IsAbs(base) {
		return filepath.Join(base, "tally")
	}
	if home := os.Getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, belowHome, "tally")
	}
	return ""
}

// variable returns an environment variable, without the line ending or quotes that container tools leave.
func variable(name string) string {
	return unquote(strings.TrimRight(os.Getenv(name), " \t\r\n"))
}

func unquote(text string) string {
	if last := len(text) - 1; last > 0 && text[0] == text[last] && (text[0] == '"' || text[0] == '\'') {
		return text[1:last]
	}
	return text
}
