// Register makes sure that a folder is registered as a version, and checks whether it may run in
// production. It exits with status 0 only for a verified yes, and can be run again at any time.
//
//	register PRINCIPAL MODEL/VERSION BASE DIR [AUTHOR...]
//
// A service names as AUTHOR the person who started its job, or who is responsible for it.
// The program reads TALLY_GATEWAY (a URL), TALLY_TOKEN, TALLY_TRUST and TALLY_KEY from the environment.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	tally "tally.example/tally.git/lib/go"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 5 {
		log.Fatal("usage: register PRINCIPAL MODEL/VERSION BASE DIR [AUTHOR...]")
	}
	version := tally.Registration{Version: os.Args[2], Base: os.Args[3], Dir: os.Args[4], Authors: os.Args[5:]}
	if err := run(context.Background(), os.Args[1], version); err != nil {
		log.Fatal(err)
	}
	fmt.Println("approved for production")
}

func run(ctx context.Context, principal string, version tally.Registration) error {
	trust, err := tally.LoadTrust(ctx, os.Getenv("TALLY_TRUST"))
	if err != nil {
		return err
	}
	client, err := tally.NewClient(os.Getenv("TALLY_GATEWAY"), trust, tally.WithToken(os.Getenv("TALLY_TOKEN")))
	if err != nil {
		return err
	}
	key, err := tally.LoadKey(os.Getenv("TALLY_KEY"))
	if err != nil {
		return err
	}
	writer, err := client.NewWriter(principal, key)
	if err != nil {
		return err
	}
	result, err := writer.Register(ctx, version, tally.Once())
	if err != nil {
		return err
	}
	fmt.Println("registered in record", result.Index)
	_, err = client.Check(ctx, tally.Question{Environment: "production", Dir: version.Dir})
	return err
}
