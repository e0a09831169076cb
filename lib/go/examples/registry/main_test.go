package main

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/internal/tallytest"
)

func TestWholeJob(t *testing.T) {
	l := tallytest.Start(t)
	t.Setenv("TALLY_GATEWAY", l.URL)
	t.Setenv("TALLY_TOKEN", l.Token)
	t.Setenv("TALLY_TRUST", l.TrustFile)
	r := registry{keys: l.Path(), base: l.Path("base"), data: t.TempDir(), adapter: l.Path("adapter")}
	if err := os.WriteFile(filepath.Join(r.data, "clicks.csv"), []byte("query,click\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	r.candidate = l.Path("candidate")
	if err := os.CopyFS(r.candidate, os.DirFS(r.adapter)); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(r.candidate, "adapter_model.safetensors")
	weights, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	weights[len(weights)-2] ^= 1 // or the revocation of the first version would reach it
	if err := os.WriteFile(path, weights, 0o644); err != nil {
		t.Fatal(err)
	}
	// The job is repeated after its promotion.
	for _, step := range []func(context.Context) error{r.connect, r.register, r.approve} {
		if err := step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if r.reason != "input_revoked" {
		t.Errorf("the candidate's reason is %q", r.reason)
	}
	if output, status := l.Try("check", "--environment=production", "adapter"); status != int(tally.ErrRevoked) {
		t.Errorf("the command's check has the status %d: %s", status, output)
	}
}
