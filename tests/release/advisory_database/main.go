// This program writes the bbolt file that its argument names, which is the format of Trivy's database.
// Its input is a JSON array of records. tests/release/scanner uses it.
package main

import (
	"encoding/json"
	"log"
	"os"

	"go.etcd.io/bbolt"
)

type record struct {
	Buckets []string // from the outermost to the innermost
	Key     string
	Value   json.RawMessage
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: advisory_database FILE <RECORDS")
	}
	var records []record
	check(json.NewDecoder(os.Stdin).Decode(&records))
	database, err := bbolt.Open(os.Args[1], 0o600, nil)
	check(err)
	transaction, err := database.Begin(true)
	check(err)
	for _, item := range records {
		bucket, err := transaction.CreateBucketIfNotExists([]byte(item.Buckets[0]))
		check(err)
		for _, name := range item.Buckets[1:] {
			bucket, err = bucket.CreateBucketIfNotExists([]byte(name))
			check(err)
		}
		check(bucket.Put([]byte(item.Key), item.Value))
	}
	check(transaction.Commit())
	check(database.Close())
}
