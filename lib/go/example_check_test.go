package tally_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/internal/tallytest"
)

func ExampleConnect() {
	ctx := context.Background()
	client, err := tally.Connect(ctx) // with the settings that "tally join" saved
	if err != nil {
		log.Fatal(err)
	}
	writer, err := client.Writer()
	if err != nil {
		log.Fatal(err)
	}
	version := tally.Registration{Version: "scorer/1", Base: "tiny-llama", Dir: "adapter"}
	if _, err := writer.Register(ctx, version, tally.Once()); err != nil {
		log.Fatal(err)
	}
}

func ExampleClient_Check() {
	ledger, err := tallytest.New() // a sandbox with a gateway
	if err != nil {
		log.Panic(err)
	}
	defer ledger.Close()

	ctx := context.Background()
	trust, err := tally.LoadTrust(ctx, ledger.TrustFile)
	if err != nil {
		log.Panic(err)
	}
	client, err := tally.NewClient(ledger.URL, trust, tally.WithToken(ledger.Token))
	if err != nil {
		log.Panic(err)
	}
	for _, folder := range []string{"live-adapter", "adapter"} {
		answer, err := client.Check(ctx, tally.Question{
			Environment: "production",
			Dir:         ledger.Path(folder),
			BaseDir:     ledger.Path("base"),
		})
		switch {
		case errors.Is(err, tally.ErrMayNotRun):
			fmt.Println("no:", answer.Reason)
		case err != nil:
			fmt.Println("no answer:", err)
		default:
			fmt.Println("yes:", answer.Version, answer.Approvers)
		}
	}
	// Output:
	// yes: model/assistant/version/1 [principal/bob]
	// no: unknown
}

func ExampleTrust_VerifyStatus() {
	ledger, err := tallytest.New() // a sandbox
	if err != nil {
		log.Panic(err)
	}
	defer ledger.Close()
	ledger.Try("check", "--environment=production", "--out=saved.status", "live-adapter")

	ctx := context.Background()
	trust, err := tally.LoadTrust(ctx, ledger.TrustFile)
	if err != nil {
		log.Panic(err)
	}
	proof, err := os.ReadFile(ledger.Path("saved.status"))
	if err != nil {
		log.Panic(err)
	}
	question := tally.Question{Environment: "production", Dir: ledger.Path("live-adapter")}
	answer, err := trust.VerifyStatus(ctx, proof, question, 12*time.Hour)
	fmt.Println(answer.Approved(), err)

	question.Environment = "staging"
	answer, err = trust.VerifyStatus(ctx, proof, question, 12*time.Hour)
	fmt.Println(answer.Approved(), errors.Is(err, tally.ErrMismatch))
	// Output:
	// true <nil>
	// false true
}
