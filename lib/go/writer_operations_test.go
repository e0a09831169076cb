package tally

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

// background runs a program until the test ends.
func background(t *testing.T, command *exec.Cmd) {
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		command.Process.Kill()
		command.Wait()
	})
}

// eventually repeats a request until the programs that serve it have started.
func eventually(t *testing.T, request func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err := request(ctx); err != nil; err = request(ctx) {
		if ctx.Err() != nil || !isTemporary(err) {
			t.Fatal(err)
		}
	}
}

func randomLoopback() string { return fmt.Sprintf("127.%d.%d.1", 1+rand.N(254), rand.N(256)) }

// otherGateway starts a gateway without a document store, and returns a client of it.
func (f *fixture) otherGateway(t *testing.T, trust *Trust, options ...string) *Client {
	address := randomLoopback() + ":7800"
	gateway := f.Command(append([]string{"gateway", "--tokens=tokens", "--listen=" + address}, options...)...)
	gateway.Env = append(gateway.Env, "TALLY_DOCUMENTS=")
	background(t, gateway)
	client := need(NewClient("http://"+address, trust, WithToken(f.Token)))
	eventually(t, func(ctx context.Context) error { return client.get(ctx, "/v1/ledger", nil) })
	return client
}

func TestWriterInOperation(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	kept := need(f.alice.Register(ctx, f.adapter("scorer/1")))
	approved := Question{Environment: "production", Version: "assistant/1", NoFiles: true}
	f.Run(t, "export", "snapshot")
	dropped := need(f.alice.Append(ctx, newModel("dropped")))

	t.Run("a newer policy", func(t *testing.T) {
		policy := strings.Replace(string(need(os.ReadFile(f.Path("policy.yaml")))), "admins_administer", "renamed", 1)
		wantError(t, os.WriteFile(f.Path("policy.yaml"), []byte(policy), 0o600), nil)
		f.Run(t, "policy", "publish", "--policy=sandbox", "--file=policy.yaml", "--delay=0s", "--with=bob")
		request := need(f.alice.RequestApproval(ctx, ApprovalRequest{Version: "scorer/1", Environment: "production"}))
		if version := request.Raw.GetEvent().Decision.PolicyVersion; version != 2 {
			t.Errorf("the policy has version %d", version)
		}
	})

	t.Run("no document store", func(t *testing.T) {
		writer := need(f.otherGateway(t, f.client.trust).NewWriter("alice", &f.key))
		if notes := need(writer.Register(ctx, f.adapter("scorer/2"))).Notes; !strings.Contains(fmt.Sprint(notes), "no document store") {
			t.Errorf("the notes are %q", notes)
		}
		_, err := writer.RequestApproval(ctx, ApprovalRequest{Version: "scorer/2", Environment: "production", Reason: "It would be lost."})
		wantError(t, err, ErrInvalid)
		need(writer.RegisterDataset(ctx, DatasetRegistration{Dataset: "large", Dir: f.writeFolder("large", shards(0, 70)...)}))
		need(writer.Retire(ctx, Retirement{Version: "scorer/2", Cause: tallypb.EndCause_END_CAUSE_AGE, Comment: "A stop is recorded."}))
	})

	t.Run("outside witnesses", func(t *testing.T) {
		log, witness := randomLoopback()+":7900", randomLoopback()+":7901"
		key := strings.TrimSpace(f.Run(t, "witness", "init", "--name=audit.example/w", "w"))
		wantError(t, os.WriteFile(f.Path("w.trust"), f.client.trust.text, 0o600), nil)
		f.Run(t, "trust", "witness", "--trust=w.trust", "--add="+key, "--url=http://"+witness, "--log-url=http://"+log)
		client := f.otherGateway(t, need(LoadTrust(ctx, f.Path("w.trust"))), "--trust=w.trust")
		_, err := need(client.NewWriter("alice", &f.key)).Evaluate(ctx, newEvaluation("scorer/1"))
		var pending *PendingError
		if !errors.As(err, &pending) {
			t.Fatal(err)
		}
		background(t, f.Command("witness", "run", "--from-log=http://"+log, "--listen="+witness, "w"))
		background(t, f.Command("tiles", "--listen="+log, "--interval=1s", "--trust=w.trust", "tiles"))
		eventually(t, func(ctx context.Context) error {
			result, err := client.Submit(ctx, pending.Event)
			if err == nil {
				_, err = client.trust.VerifyReceipt(ctx, result.Proof)
			}
			return err
		})
	})

	t.Run("following after a recovery", func(t *testing.T) {
		gate := need(NewClient(f.URL, need(LoadTrust(ctx, f.TrustFile)), WithToken(f.Token)))
		f.Run(t, "quarantine", approved.Version, "--cause=safety", "--key=bob")
		expectCheck(t, gate, approved, ErrBlocked)
		last, dir := need(f.alice.Append(ctx, newModel("last"))), t.TempDir()
		setup := exec.Command("tallyd", "setup", "--name=n2", "--address="+randomLoopback())
		node := exec.Command("tallyd", "run", "--config=n2.yaml")
		setup.Dir, node.Dir = dir, dir
		member := strings.TrimSpace(string(need(setup.Output())))
		f.Run(t, "cluster", "recover", "--snapshot=snapshot", "--out=recovered", "--key=root", member)
		wantError(t, os.Symlink(f.Path("recovered", "ledger.genesis"), dir+"/ledger.genesis"), nil)
		background(t, node)
		client := f.otherGateway(t, f.client.trust, "--cluster="+strings.Split(member, ",")[3],
			"--trust=recovered/ledger.trust", "--ca=recovered/ledger.trust")
		for _, cursor := range []Cursor{dropped.Cursor, last.Cursor} {
			for _, err := range client.Follow(ctx, cursor) {
				if lost := new(LostError); !errors.As(err, &lost) || lost.From <= kept.Index || lost.From > dropped.Index {
					t.Fatalf("got %v from %d", err, cursor.Next)
				}
			}
		}
		for record, err := range client.Follow(ctx, kept.Cursor) {
			if wantError(t, err, nil); record.Event.GetLedgerRecovered() != nil {
				break
			}
		}
		// The new server has not seen the quarantine that the recovery lost.
		gate.url = client.url
		expectCheck(t, client, approved, 0)
		if answer := expectCheck(t, gate, approved, ErrBlocked); answer.Cause.Kind != "lost_stop" {
			t.Errorf("the cause is %v", answer.Cause)
		}
		recovered := []string{"--cluster=" + strings.Split(member, ",")[3], "--trust=recovered/ledger.trust", "--ca=recovered/ledger.trust", "--key=bob"}
		f.Run(t, append([]string{"quarantine", approved.Version, "--cause=safety"}, recovered...)...)
		expectCheck(t, gate, approved, ErrBlocked)
		f.Run(t, append([]string{"release", approved.Version, "--report=" + f.TrustFile, "--with=carol"}, recovered...)...)
		expectCheck(t, gate, approved, 0)
	})
}
