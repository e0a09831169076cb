// The client of both ledgers, from docs/spec/formats.md.
package main

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/transparency-dev/merkle/proof"
)

const eventSize = 1024

var b64 = base64.StdEncoding

type ledger struct {
	id          []byte
	key         ed25519.PrivateKey
	rest        message           // of every event, after its id
	tlsKeys     []string          // in hexadecimal
	noteKeys    map[string][]byte // from NAME+ID to the type and the public key
	quorum      int               // of cosignatures
	checkpoints sync.Map          // each is verified once by the process, as in a gateway
	retries     atomic.Int64
}

type treeHead struct {
	size uint64
	root []byte
}

func openLedger(trustFile, keyFile string) *ledger {
	l := &ledger{noteKeys: map[string][]byte{}}
	cosigners := 0
	for line := range strings.Lines(string(must(os.ReadFile(trustFile))) + string(must(os.ReadFile(keyFile)))) {
		last := strings.TrimSpace(line[strings.LastIndex(line, " ")+1:])
		switch {
		case strings.HasPrefix(line, "# tally ledger "):
			l.id = must(hex.DecodeString(last))
		case strings.HasPrefix(line, "# tally-tls "):
			l.tlsKeys = append(l.tlsKeys, last)
		case strings.HasPrefix(line, "seed "):
			l.key = ed25519.NewKeyFromSeed(must(hex.DecodeString(last)))
		case strings.HasPrefix(line, "witness "):
			cosigners++
			l.quorum = cosigners/2 + 1
			fallthrough
		case strings.HasPrefix(line, "log "):
			parts := strings.SplitN(last, "+", 3)
			l.noteKeys[parts[0]+"+"+parts[1]] = must(b64.DecodeString(parts[2]))
		}
	}
	// A note about model/bench, padded in a media type, like that of `tally bench`.
	keyID, digest := sha256.Sum256(append([]byte("tally/key/v1\x00"), l.key[32:]...)), sha256.Sum256([]byte("bench"))
	for pad := 1; len(l.event()) < eventSize; pad++ {
		l.rest = message{}.with(4, []byte("model/bench")).with(6, []byte("principal/author")).
			with(8, message{}.with(1, keyID[:]).withNumber(2, 1)).withNumber(9, uint64(time.Now().UnixMilli())).
			with(10, message{}.with(1, []byte("pad")).with(2, digest[:]).with(5, bytes.Repeat([]byte("x"), pad))).
			with(211, message{}.with(1, []byte("bench")).with(2, digest[:]))
	}
	return l
}

func (l *ledger) event() message {
	var id [16]byte // UUIDv7
	binary.BigEndian.PutUint64(id[:], uint64(time.Now().UnixMilli())<<16)
	rand.Read(id[6:])
	id[6], id[8] = id[6]&15|0x70, id[8]&63|0x80
	return append(make(message, 0, eventSize).withNumber(1, 1).with(2, l.id).with(3, id[:]), l.rest...)
}

func (l *ledger) dial(address string) *connection {
	pinned := func(state tls.ConnectionState) error { // in place of a certificate authority
		if !slices.Contains(l.tlsKeys, fmt.Sprintf("%x", state.PeerCertificates[0].PublicKey)) {
			return errors.New("the server's key is not in the trust file")
		}
		return nil
	}
	config := &tls.Config{InsecureSkipVerify: true, VerifyConnection: pinned, CurvePreferences: []tls.CurveID{tls.X25519}}
	return greet(must(tls.Dial("tcp", address, config)), '0')
}

// Signs new events, and waits for a receipt of each. Repeats the request after "not the leader", "busy" or a time-out.
func (l *ledger) append(c *connection, count int) (events, receipts []message, leader string) {
	batch := make(message, 0, count*(eventSize+4)+128)
	for i := range count {
		events = append(events, l.event())
		batch = batch.with(1, events[i])
	}
	batch = batch.with(2, message{}.with(1, l.key[32:]).withNumber(2, 1).with(3, ed25519.Sign(l.key, signedText(l.id, events))))
	request := message{}.with(1, message{}.with(1, batch).withNumber(2, 2).withNumber(3, 30000))
	for deadline := time.Now().Add(30 * time.Second); ; {
		check(c.SetDeadline(deadline))
		c.send(request)
		response := must(c.receive())
		if leader = strings.TrimPrefix(string(response.get(3)), "tls+tcp://"); leader != "" && leader != c.RemoteAddr().String() {
			c.Close()
			*c = *l.dial(leader)
		}
		if receipts = response.get(4).all(2); len(receipts) == count {
			return events, receipts, leader
		}
		if code := response.number(1); !slices.Contains([]uint64{0, 8, 9, 10}, code) {
			log.Fatalf("error %d: %s", code, response.get(2))
		}
		if l.retries.Add(1) == 1 {
			log.Printf("repeating a request after code %d: %s", response.number(1), response.get(2))
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Returns the leader's address, and makes sure that verify can fail.
func (l *ledger) probe(address string) string {
	c := l.dial(address)
	defer func() { c.Close() }()
	events, receipts, leader := l.append(c, 2)
	check(l.verify(events[1], receipts[1])) // the first path of a log can be empty
	path, checkpoint, _ := bytes.Cut(receipts[1], []byte("\n\n"))
	otherPath := slices.Concat(path[:len(path)-44], b64.AppendEncode(nil, l.id), []byte("\n\n"), checkpoint)
	otherLog := slices.Concat(path, []byte("\n\nx"), checkpoint)
	if l.verify(events[0], receipts[1]) == nil || l.verify(events[1], otherPath) == nil || l.verify(events[1], otherLog) == nil {
		log.Fatal("a wrong proof was accepted")
	}
	return cmp.Or(leader, address)
}

// Checks a C2SP tlog-proof. The author does not verify its own signature again.
func (l *ledger) verify(event, receipt message) error {
	head, checkpoint, _ := strings.Cut(string(receipt), "\n\n")
	lines := strings.Split(head, "\n")[1:]
	extra := message(must(b64.DecodeString(strings.TrimPrefix(lines[0], "extra "))))
	var leaf message
	if l.quorum == 0 { // Tessera: the entry is the event and its signer
		leaf = slices.Concat(event, extra)
	} else if leaf = extra.get(1); !bytes.Equal(leaf.get(3).get(1), event) || leaf.get(3).get(3).number(1) != 1 {
		return errors.New("the record is another event, or a denial")
	}
	var path [][]byte
	for _, line := range lines[2:] {
		path = append(path, must(b64.DecodeString(line)))
	}
	opened, known := l.checkpoints.Load(checkpoint)
	if !known {
		text := strings.Clone(checkpoint)
		opened, _ = l.checkpoints.LoadOrStore(text, sync.OnceValues(func() (treeHead, error) { return l.open(text) }))
	}
	tree, err := opened.(func() (treeHead, error))()
	if err != nil {
		return err
	}
	index := uint64(number(strings.TrimPrefix(lines[1], "index ")))
	return proof.VerifyInclusion(hasher, index, tree.size, hasher.HashLeaf(leaf), path, tree.root)
}

func parseCheckpoint(checkpoint string) treeHead {
	lines := strings.SplitN(checkpoint, "\n", 4)
	return treeHead{uint64(number(lines[1])), must(b64.DecodeString(lines[2]))}
}

// A checkpoint needs the log's signature, and those of a majority of the cosigners, if there are any.
func (l *ledger) open(checkpoint string) (treeHead, error) {
	text, signatures, _ := strings.Cut(checkpoint, "\n\n")
	logged, cosigned := false, map[string]bool{}
	for line := range strings.Lines(signatures) {
		words := strings.Fields(line)
		signature, signed := must(b64.DecodeString(words[2])), text+"\n"
		key := l.noteKeys[fmt.Sprintf("%s+%x", words[1], signature[:4])]
		switch {
		case key == nil:
			continue
		case key[0] == 1:
			logged = true
		default:
			cosigned[words[1]] = true
			signed = fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(signature[4:]), signed)
		}
		if !ed25519.Verify(key[1:], []byte(signed), signature[len(signature)-64:]) {
			return treeHead{}, errors.New("a signature of the checkpoint is wrong")
		}
	}
	if !logged || len(cosigned) < l.quorum {
		return treeHead{}, errors.New("the checkpoint lacks a signature")
	}
	return parseCheckpoint(checkpoint), nil
}
