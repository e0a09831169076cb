package tally

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// maxAttachedSize is the size in bytes of the documents that fit, in base64, into a request of
// 2 MiB beside the largest event.
const maxAttachedSize = 1400 << 10

// A document is content that an event names by a hash, and that is stored outside the log.
type document struct {
	kind     string // of its commitment; empty for a report, which is named by its SHA-256
	content  []byte
	ofFolder bool // it describes the files of a registration
}

// isReproducible reports whether "tally documents add" can supply the documents later, from the
// files that the event identifies.
func (d *draft) isReproducible() bool {
	return !slices.ContainsFunc(d.documents, func(doc document) bool { return !doc.ofFolder && doc.kind != "" })
}

// An attachment is a document in the form of /v1/batches.
type attachment struct {
	Salt    Hash   `json:"salt,omitzero"`
	Content []byte `json:"content"`
}

// attach adds the commitments of the draft's documents to event, and returns the documents that
// are sent with it. It uploads those that are too large for that.
func (w *Writer) attach(ctx context.Context, d *draft, event *tallypb.Event) []attachment {
	var attached []attachment
	space := maxAttachedSize
	if d.isStop {
		var cancel context.CancelFunc
		ctx, cancel = withStopWait(ctx)
		defer cancel()
	}
	for _, doc := range d.documents {
		salt := d.salt(doc, event)
		if len(doc.content) <= space {
			space -= len(doc.content)
			attached = append(attached, attachment{salt, doc.content})
		} else if chosen, err := w.store(ctx, doc); err == nil {
			salt = chosen
		} else { // the event may be a stop, which must be recorded
			d.notef("warning: a document of %d bytes was not stored: %v", len(doc.content), err)
		}
		doc.commit(event, salt)
	}
	return attached
}

// withCommitments returns a copy of the event for a dry run. It uploads nothing, so its salts
// can differ from those of the signed event.
func (d *draft) withCommitments(event *tallypb.Event) *tallypb.Event {
	event = proto.CloneOf(event)
	for _, doc := range d.documents {
		doc.commit(event, d.salt(doc, event))
	}
	return event
}

func (doc document) commit(event *tallypb.Event, salt Hash) {
	if doc.kind != "" {
		hash := taggedHash("tally/commitment/v1", salt[:], doc.content)
		event.Commitments = append(event.Commitments, &tallypb.Commitment{Kind: doc.kind, Hash: hash[:]})
	}
}

// salt returns no salt for a report, the derived salt of docs/spec/formats.md for a
// folder's document, and otherwise a random one.
func (d *draft) salt(doc document, event *tallypb.Event) (salt Hash) {
	list := slices.IndexFunc(d.documents, func(doc document) bool { return doc.ofFolder && doc.kind == "file_list" })
	if doc.ofFolder && list >= 0 {
		tag := fmt.Sprintf("tally/folder-salt/v1 %s %d %s", event.Subject, event.ClaimedTimeMs, doc.kind)
		return taggedHash(tag, d.documents[list].content)
	}
	if doc.kind != "" {
		rand.Read(salt[:])
	}
	return salt
}

// An upload is the body of a request to the document store. Without a token, the writer's key signs
// its credential, because that key can sign even if the client's is encrypted.
type upload struct {
	content []byte
	by      signer
}

// store uploads a document, and returns the salt that the server chose for it.
func (w *Writer) store(ctx context.Context, doc document) (Hash, error) {
	var stored struct{ Salt Hash }
	path := fmt.Sprint("/v1/documents?salted=", doc.kind != "")
	err := retry(ctx, func() error { return w.client.call(ctx, http.MethodPost, path, upload{doc.content, w.signer}, &stored) })
	return stored.Salt, err
}

// lacksStore reports whether the server says that it has no document store.
func (w *Writer) lacksStore(ctx context.Context) bool {
	probe := upload{[]byte("probe"), w.signer}
	return errors.Is(w.client.call(ctx, http.MethodPost, "/v1/dry-runs/documents", probe, nil), ErrNotFound)
}
