package verifier

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"
)

const suite = "../../../../tests/conformance/verifiers"

type packVerdict struct {
	Version, Environment, Reason string
	MayRun                       bool `json:"may_run"`
}

// A suiteCase is a case.json, which the suite's README.md specifies.
type suiteCase struct {
	folder                    string
	Kind, Trust, Proof, Model string
	Now                       time.Time
	Question                  map[string]any
	Expected                  struct {
		Verdict, Reason string
		Status          int
		Verdicts        []packVerdict
		Answer          *struct {
			Reason   string
			Warnings []string
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func decode[T any](t testing.TB, data []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(data, &value); err != nil {
		t.Fatalf("%v in %q", err, data)
	}
	return value
}

func suiteCases(t testing.TB) (cases []suiteCase) {
	if _, err := os.Stat("../../../../tools/verifier"); err != nil {
		t.Skip("the conformance suite is only in a checkout of Tally")
	}
	for _, path := range must(filepath.Glob(suite + "/cases/*/case.json")) {
		c := decode[suiteCase](t, must(os.ReadFile(path)))
		c.folder = must(Path(filepath.Dir(path))) + "/"
		cases = append(cases, c)
	}
	if len(cases) == 0 {
		t.Fatal("the conformance suite has no cases")
	}
	return cases
}

func (c suiteCase) call() Call {
	args := []string{"verify", "--json", "--trust=" + Memory + "trust", c.folder + c.Proof}
	if c.Model != "" {
		args = append(args, c.folder+c.Model)
	}
	for name, value := range c.Question {
		if value == true {
			args = append(args, "--"+name)
		} else {
			args = append(args, fmt.Sprintf("--%s=%v", name, value))
		}
	}
	files := map[string][]byte{"trust": must(os.ReadFile(c.folder + c.Trust))}
	return Call{Args: args, Files: files, Host: true, Now: func() time.Time { return c.Now }}
}

// The cases run concurrently, which also tests that calls share nothing.
func TestConformance(t *testing.T) {
	cases := suiteCases(t)
	adapter := decode[struct{ Messages map[string]string }](t, must(os.ReadFile(suite+"/adapters/tally.json")))
	for _, c := range cases {
		t.Run(filepath.Base(c.folder), func(t *testing.T) {
			t.Parallel()
			call, want := c.call(), c.Expected
			call.Scratch = t.TempDir()
			got, err := Run(t.Context(), call)
			if err != nil || got.Status != want.Status {
				t.Fatalf("status %d, want %d: %v %s", got.Status, want.Status, err, got.Stderr)
			}
			if want.Verdict == "rejected" {
				pattern, known := adapter.Messages[want.Reason]
				if !known || !regexp.MustCompile(pattern).MatchString(got.Stderr) {
					t.Errorf("the reason is not %s: %s", want.Reason, got.Stderr)
				}
				return
			}
			printed := decode[struct {
				Verdicts []packVerdict
				Reason   string
				Warnings []struct{ Type string }
			}](t, got.Stdout)
			if c.Kind == "pack" && !reflect.DeepEqual(printed.Verdicts, want.Verdicts) {
				t.Errorf("verdicts %v, want %v", printed.Verdicts, want.Verdicts)
			}
			var warnings []string
			for _, warning := range printed.Warnings {
				warnings = append(warnings, warning.Type)
			}
			slices.Sort(warnings)
			warnings = slices.Compact(warnings)
			if a := want.Answer; a != nil && (a.Reason != printed.Reason || !slices.Equal(a.Warnings, warnings)) {
				t.Errorf("answer %q %v, want %v", printed.Reason, warnings, *a)
			}
		})
	}
}
