// Command torchwood_reader reads a whole log over HTTP with torchwood, which verifies the checkpoint against a trust
// file and each entry against the checkpoint. It prints the number of entries. open_log.py runs it.
//
//	torchwood_reader TRUST_FILE URL
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"filippo.io/torchwood"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	policy := must(torchwood.ParsePolicy(must(os.ReadFile(os.Args[1]))))
	fetcher := must(torchwood.NewTileFetcher(os.Args[2], torchwood.WithUserAgent("tally-tests")))
	checkpoint, _, err := torchwood.VerifyCheckpoint(must(fetcher.ReadEndpoint(ctx, "checkpoint")), policy)
	client := must(torchwood.NewClient(fetcher))
	must(0, err)
	count := 0
	for range client.AllEntries(ctx, checkpoint.Tree, 0) {
		count++
	}
	fmt.Println(must(count, client.Err()))
}
