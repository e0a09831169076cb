// Register makes sure that a folder is registered as a version, and checks whether it may run in
// production. It exits with status 0 only for a verified yes, and can be run again at any time.
//
//	register MODEL/VERSION BASE DIR [AUTHOR...]
//
// A service names as AUTHOR the person who started its job, or who is responsible for it.
// The program uses the server, the trust file and the key that "tally join" saved.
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
	if len(os.Args) < 4 {
		log.Fatal("usage: register MODEL/VERSION BASE DIR [AUTHOR...]")
	}
	version := tally.Registration{Version: os.Args[1], Base: os.Args[2], Dir: os.Args[3], Authors: os.Args[4:]}
	if err := run(context.Background(), version); err != nil {
		log.Fatal(err)
	}
	fmt.Println("approved for production")
}

func run(ctx context.Context, version tally.Registration) error {
	client, err := tally.Connect(ctx)
	if err != nil {
		return err
	}
	writer, err := client.Writer()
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
