//go:build unix

package tally

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// isolate unsets every variable that selects settings, and changes to a new folder, which it returns.
func isolate(t *testing.T) string {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if name == "HOME" || strings.HasPrefix(name, "XDG_") || strings.HasPrefix(name, "TALLY_") {
			t.Setenv(name, "") // for the restoration
			os.Unsetenv(name)
		}
	}
	root := need(filepath.EvalSymlinks(t.TempDir()))
	t.Chdir(root)
	return root
}

func putFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func setMode(t *testing.T, path, octal string) {
	t.Helper()
	if err := syscall.Chmod(path, uint32(need(strconv.ParseUint(octal, 8, 32)))); err != nil {
		t.Fatal(err)
	}
}

func TestContextConformance(t *testing.T) {
	if _, err := os.Stat("../../tools/verifier"); err != nil {
		t.Skip("the cases are only in a checkout of Tally")
	}
	var cases []struct {
		Name                   string
		Files                  map[string]struct{ Text, Mode string }
		Folders, Env, Settings map[string]string
		Error                  bool
	}
	if err := json.Unmarshal(need(os.ReadFile("../../tests/conformance/contexts.json")), &cases); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		t.Run(c.Name, func(t *testing.T) {
			expand := strings.NewReplacer("$ROOT", isolate(t)).Replace
			for path, file := range c.Files {
				putFile(t, path, expand(file.Text))
				setMode(t, path, file.Mode)
			}
			for path, mode := range c.Folders {
				setMode(t, path, mode)
			}
			for name, value := range c.Env {
				t.Setenv(name, expand(value))
			}
			settings, err := loadSettings()
			if (err != nil) != c.Error {
				t.Fatalf("got %v and the error %v", settings, err)
			}
			for _, name := range settingNames {
				if want := expand(c.Settings[name]); settings[name] != want {
					t.Errorf("%s is %q, want %q", name, settings[name], want)
				}
			}
		})
	}
}

func TestContextFollowsLinks(t *testing.T) {
	root := isolate(t)
	putFile(t, "volume/..data/settings", strings.Repeat("\n", maxSettingsSize-13)+"TALLY_KEY=key")
	if err := errors.Join(os.Symlink("..data/settings", "volume/settings"), os.Symlink("volume", "link")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TALLY_CONTEXT", root+"/link/")
	if settings, err := loadSettings(); !maps.Equal(settings, map[string]string{"TALLY_KEY": root + "/link/key"}) {
		t.Errorf("got %v and the error %v", settings, err)
	}
	setMode(t, "volume/..data/settings", "0660")
	if _, err := loadSettings(); !errors.Is(err, ErrInvalid) {
		t.Errorf("a link to a writable file gives %v", err)
	}
}

func TestContextErrorNamesTheLineButNotItsText(t *testing.T) {
	root := isolate(t)
	putFile(t, "c/settings", "# first\nTALLY_TOKEN=hidden\n")
	t.Setenv("TALLY_CONTEXT", root+"/c")
	_, err := loadSettings()
	if err == nil || !strings.Contains(err.Error(), root+"/c/settings:2:") || strings.Contains(err.Error(), "hidden") {
		t.Errorf("got %v", err)
	}
}

func TestContextOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change an owner")
	}
	for _, path := range []string{"tally/.current", "tally/a", "tally/a/settings"} {
		t.Setenv("XDG_CONFIG_HOME", isolate(t))
		putFile(t, "tally/.current", "a")
		putFile(t, "tally/a/settings", "")
		setMode(t, "tally/a", "1700")
		if err := os.Chown(path, 12345, -1); err != nil {
			t.Skip(err)
		}
		if _, err := loadSettings(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: got %v", path, err)
		}
	}
}
