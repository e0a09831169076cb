package tally

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTokenFileIsReadForEachRequest(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	client := &Client{url: "http://localhost"}
	WithTokenFile(path)(client)
	if _, err := client.newRequest(t.Context(), "GET", "/", nil); err == nil {
		t.Error("a missing file is not an error")
	}
	for _, token := range []string{"first", "second"} {
		if err := os.WriteFile(path, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		request := need(client.newRequest(t.Context(), "GET", "/", nil))
		if got := request.Header.Get("Authorization"); got != "Bearer "+token {
			t.Errorf("the file has %q, but the header is %q", token, got)
		}
	}
}
