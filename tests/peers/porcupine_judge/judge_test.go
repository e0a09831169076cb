package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// lines expands operations of the form "KIND SUBJECT CALL RETURN RESULT", which commas separate.
// RESULT is an index, an answer, "unknown" or "failed".
func lines(short string) string {
	var text strings.Builder
	for client, op := range strings.Split(short, ",") {
		w := strings.Fields(op)
		result := `"outcome":"acknowledged","index":` + w[4]
		if w[4] == unknown || w[4] == failed {
			result = fmt.Sprintf(`"outcome":%q`, w[4])
		} else if w[0] == "check" {
			result = fmt.Sprintf(`"outcome":"acknowledged","answer":%q`, w[4])
		}
		fmt.Fprintf(&text, `{"client":%d,"kind":%q,"subject":%q,"call_ns":%s,"return_ns":%s,%s}`+"\n",
			client, w[0], w[1], w[2], w[3], result)
	}
	return text.String()
}

func expect(t *testing.T, want int, timeout time.Duration, histories map[string]string) {
	for name, short := range histories {
		picture := filepath.Join(t.TempDir(), "picture.html")
		status, sentence := judge(strings.NewReader(lines(short)), timeout, picture)
		if status != want {
			t.Errorf("%s: status %d instead of %d: %s", name, status, want, sentence)
		}
		if _, err := os.Stat(picture); (err == nil) != (want == exitViolation) {
			t.Errorf("%s: exactly a violation must write the visualisation: %v", name, err)
		}
	}
}

func TestLegal(t *testing.T) {
	expect(t, exitLinearizable, time.Minute, map[string]string{
		"in sequence":          "check a 1 2 no, approve a 3 4 7, check a 5 6 yes, revoke a 7 8 9, check a 9 10 revoked",
		"concurrent appends":   "append a 1 4 8, append b 2 3 7, append c 3 5 6",
		"during a revocation":  "approve a 1 2 1, revoke a 3 9 2, check a 4 5 yes, check a 6 7 revoked",
		"another version":      "approve a 1 2 1, revoke b 3 4 2, check a 5 6 yes",
		"unknown, never":       "approve a 1 2 1, revoke a 3 null unknown, check a 8 9 yes",
		"unknown, much later":  "approve a 1 2 1, revoke a 3 4 unknown, check a 5 6 yes, check a 8 9 revoked",
		"unknown, then denied": "revoke a 1 2 1, approve a 3 null unknown, check a 5 6 revoked",
		"unanswered check":     "approve a 1 2 1, check a 3 4 unknown",
	})
}

func TestIllegal(t *testing.T) {
	expect(t, exitViolation, time.Minute, map[string]string{
		"stale yes":                "approve a 1 2 1, revoke a 3 4 2, check a 5 6 yes",
		"stale no":                 "approve a 1 2 1, check a 3 4 no",
		"early yes":                "check a 1 2 yes, approve a 3 4 1",
		"yes after a no":           "approve a 1 2 1, revoke a 3 9 2, check a 4 5 revoked, check a 6 7 yes",
		"unknown, and undone":      "approve a 1 2 1, revoke a 3 null unknown, check a 4 5 revoked, check a 6 7 yes",
		"unknown, before its call": "check a 1 2 yes, approve a 3 null unknown",
		"failed, with an effect":   "approve a 1 2 failed, check a 3 4 yes",
		"approved when revoked":    "revoke a 1 2 1, approve a 3 4 2",
		"another reason":           "approve a 1 2 1, check a 3 4 quarantined",
		"reordered":                "append a 1 2 8, approve b 3 4 7",
		"one index twice":          "append a 1 4 7, append b 2 3 7",
	})
}

func TestInvalid(t *testing.T) {
	expect(t, exitInvalid, time.Minute, map[string]string{
		"nothing to check":   "check a 1 2 unknown",
		"unknown kind":       "deploy a 1 2 1",
		"no return":          "append a 1 null 1",
		"return before call": "append a 2 1 1",
		"no index":           "append a 1 2 null",
		"not JSON":           "append a 1 2 }",
	})
}

// To reject this history, Porcupine would have to try every subset of the unknown approvals.
func TestTimeoutIsNoPass(t *testing.T) {
	hard := map[string]string{"hard": strings.Repeat("approve a 1 null unknown,", 60) + "check a 2 3 revoked"}
	expect(t, exitUndecided, 50*time.Millisecond, hard)
	expect(t, exitUndecided, 0, hard)
}
