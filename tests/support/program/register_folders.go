// This program registers folders through lib/go, for process/test_same_facts. Its argument is the
// key file of "author". It reads a JSON array of registrations, and prints the code and the notes of
// each result.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	tally "tally.example/tally.git/lib/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	trust := must(tally.LoadTrust(ctx, os.Getenv("TALLY_TRUST")))
	token := tally.WithToken(os.Getenv("TALLY_TOKEN"))
	client := must(tally.NewClient(os.Getenv("TALLY_GATEWAY"), trust, token))
	writer := must(client.NewWriter("author", must(tally.LoadKey(os.Args[1]))))
	var registrations []tally.Registration
	if err := json.NewDecoder(os.Stdin).Decode(&registrations); err != nil {
		log.Fatal(err)
	}
	for _, registration := range registrations {
		refusal := &tally.Error{}
		result, err := writer.Register(ctx, registration)
		if err != nil {
			log.Print(registration.Version, ": ", err)
			if !errors.As(err, &refusal) {
				os.Exit(1)
			}
		}
		fmt.Printf("%s\n", must(json.Marshal([]any{int(refusal.Code), append([]string{}, result.Notes...)})))
	}
}
