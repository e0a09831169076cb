package tally_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

func orPanic[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func ExampleWriter() {
	ledger := orPanic(tallytest.New()) // a sandbox with a gateway
	defer ledger.Close()

	ctx := context.Background()
	trust := orPanic(tally.LoadTrust(ctx, ledger.TrustFile))
	client := orPanic(tally.NewClient(ledger.URL, trust, tally.WithToken(ledger.Token)))
	writer := orPanic(client.NewWriter("alice", orPanic(tally.LoadKey(ledger.Path("alice")))))

	version := tally.Registration{Version: "scorer/1", Base: "tiny-llama", Dir: ledger.Path("adapter")}
	for range 2 {
		result := orPanic(writer.Register(ctx, version, tally.Once()))
		fmt.Println(result.Event.Subject, "repeated:", result.Repeated)
	}
	orPanic(writer.Evaluate(ctx, tally.Evaluation{
		Version:  "scorer/1",
		Category: tallypb.Category_CATEGORY_QUALITY,
		Suite:    "holdout",
		Tests:    sha256.Sum256([]byte("the contents of the test file")),
		Metrics:  []tally.Metric{{Name: "accuracy", Value: 0.93}},
	}))
	request := orPanic(writer.RequestApproval(ctx, tally.ApprovalRequest{Version: "scorer/1", Environment: "production"}))
	fmt.Println("results to review:", len(request.Event.GetApprovalRequested().Evidence))
	// Output:
	// model/scorer/version/1 repeated: false
	// model/scorer/version/1 repeated: true
	// results to review: 1
}

func ExampleClient_Follow() {
	ledger := orPanic(tallytest.New()) // a sandbox with a gateway
	defer ledger.Close()

	ctx := context.Background()
	trust := orPanic(tally.LoadTrust(ctx, ledger.TrustFile))
	client := orPanic(tally.NewClient(ledger.URL, trust, tally.WithToken(ledger.Token)))

	for record, err := range client.Follow(ctx, tally.Cursor{}) {
		if err != nil {
			log.Panic(err)
		}
		if record.Allowed && record.Event.GetApprovalGranted() != nil {
			fmt.Println(record.Event.Actor, "voted for", record.Event.Subject)
			break // a service would store record.Cursor, and continue
		}
	}
	// Output: principal/bob voted for model/assistant/version/1
}
