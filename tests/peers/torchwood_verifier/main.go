// Command torchwood_verifier verifies with torchwood that the record of a receipt is in a checkpoint that satisfies a
// trust file. witnesses.py runs it.
//
//	torchwood_verifier TRUST_FILE RECEIPT
package main

import (
	"encoding/binary"
	"log"
	"os"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	policy := must(torchwood.ParsePolicy(must(os.ReadFile(os.Args[1]))))
	receipt := must(os.ReadFile(os.Args[2]))
	// The record is the first field of the extra data: a tag byte, a length and the leaf.
	field := must(torchwood.ProofExtraData(receipt))[1:]
	size, n := binary.Uvarint(field)
	must(0, torchwood.VerifyProof(policy, tlog.RecordHash(field[n:][:size]), receipt))
}
