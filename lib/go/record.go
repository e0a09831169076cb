package tally

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A Record is an entry of the log that was verified against the trust file.
type Record struct {
	Index uint64
	Time  time.Time // ledger time

	// Event is nil if the ledger made the record for itself, for example to end a checkpoint.
	// The log has denied events too, so test Allowed. A large denied event has no payload.
	Event     *tallypb.Event
	EventHash Hash
	Allowed   bool

	// Raw is the complete record, with its signatures and the decision.
	Raw *tallypb.Record

	// Cursor is the position after this record, for [Client.Follow].
	Cursor Cursor
}

// newRecord decodes the leaf that was last appended to tree.
func newRecord(leaf []byte, tree frontier) (Record, error) {
	raw := new(tallypb.Record)
	if err := proto.Unmarshal(leaf, raw); err != nil {
		return Record{}, errorf(ErrMalformed, "cannot decode record %d: %v", tree.size-1, err)
	}
	record := Record{Index: raw.Index, Time: time.UnixMilli(int64(raw.TimeMs)).UTC(), Raw: raw, Cursor: tree.cursor()}
	body := raw.GetEvent()
	if body == nil {
		return record, nil
	}
	record.Event = new(tallypb.Event)
	if err := proto.Unmarshal(body.Event, record.Event); err != nil {
		return Record{}, errorf(ErrMalformed, "cannot decode the event of record %d: %v", raw.Index, err)
	}
	record.EventHash = leafHash(body.Event)
	copy(record.EventHash[:], body.EventHash) // set only if the event was truncated
	record.Allowed = body.GetDecision().GetVerdict() == tallypb.Verdict_VERDICT_ALLOW
	return record, nil
}

// Record returns the verified record with the given index.
func (c *Client) Record(ctx context.Context, index uint64) (Record, error) {
	p, err := c.prove(ctx, index)
	return p.Record, err
}

// registeredBy maps a kind of subject to the type of the event that introduces it.
var registeredBy = map[string]string{
	"base":    "base_model.registered",
	"code":    "code.registered",
	"dataset": "dataset.registered",
	"model":   "model.created",
	"request": "change.requested",
	"run":     "run.started",
	"version": "version.registered",
}

// Lookup returns the verified record that registered a base, code, a data set, a model, a change
// request, a run or a version. The subject is written in full, as in "model/scorer/version/7".
// Other events refer to the subject by that record's EventHash.
//
// The record does not tell whether a version may run; [Client.Check] does. [ErrNotFound] is the
// server's unverified response. Lookup does not wait for outside witnesses, so that a revocation
// can be sent while they are down.
func (c *Client) Lookup(ctx context.Context, subject string) (Record, error) {
	p, err := c.registration(ctx, subject)
	return p.Record, err
}

func (c *Client) registration(ctx context.Context, subject string) (proven, error) {
	segments := strings.Split(subject, "/")
	if len(segments) < 2 || registeredBy[segments[len(segments)-2]] == "" {
		return proven{}, errorf(ErrInvalid, "%q is not a subject such as base/NAME or model/NAME/version/VERSION", subject)
	}
	eventType := registeredBy[segments[len(segments)-2]]
	for p, err := range c.search(ctx, subject, eventType, func(Record) bool { return true }) {
		return p, err
	}
	return proven{}, errorf(ErrNotFound, "%s is not registered; check the name, or register it first", subject)
}

// search yields the verified, allowed events of a type that match. An empty subject stands for
// all subjects. The server can omit events. An error ends the sequence.
//
// match first sees the unverified record, so that only matching records cost a receipt.
func (c *Client) search(ctx context.Context, subject, eventType string, match func(Record) bool) iter.Seq2[proven, error] {
	return c.searchAttempts(ctx, subject, eventType, func(r Record) bool {
		return r.Allowed && payloadName(r.Event) == strings.ReplaceAll(eventType, ".", "_") && match(r)
	})
}

// searchAttempts is search for denied events too. Only the server selects their type, because a
// large one has no payload.
func (c *Client) searchAttempts(ctx context.Context, subject, eventType string, match func(Record) bool) iter.Seq2[proven, error] {
	wanted := func(r Record) bool {
		return r.Event != nil && (subject == "" || r.Event.Subject == subject) && match(r)
	}
	return func(yield func(proven, error) bool) {
		query := url.Values{"type": {eventType}}
		if subject != "" {
			query.Set("subject", subject)
		}
		for from := uint64(0); ; {
			page, err := c.readPage(ctx, from, query)
			if err != nil {
				yield(proven{}, err)
				return
			}
			for _, text := range page.Records {
				leaf, exact := leafFromJSON(text)
				hint, err := newRecord(leaf, frontier{})
				if err != nil || exact && !wanted(hint) {
					continue
				}
				p, err := c.proveByMembers(ctx, hint.Index)
				if err == nil && !wanted(p.Record) {
					if !wanted(hint) {
						continue
					}
					p, err = proven{}, errorf(ErrProof, "the server's copy of record %d differs from its receipt", hint.Index)
				}
				if !yield(p, err) || err != nil {
					return
				}
			}
			if page.Next <= from {
				return
			}
			from = page.Next
		}
	}
}

// A page is an unverified response of /v1/records.
type page struct {
	Records  []json.RawMessage `json:"records"`
	Next     uint64            `json:"next"`
	LostFrom uint64            `json:"lost_from"`
}

func (c *Client) readPage(ctx context.Context, from uint64, query url.Values) (page, error) {
	query.Set("from", strconv.FormatUint(from, 10))
	query.Set("limit", "500")
	var p page
	if err := c.get(ctx, "/v1/records?"+query.Encode(), &p); err != nil {
		return page{}, fmt.Errorf("reading the log from record %d: %w", from, err)
	}
	return p, nil
}

// payloadName returns the name of the event's payload field, or "" if it has none.
func payloadName(event *tallypb.Event) string {
	message := event.ProtoReflect()
	if field := message.WhichOneof(message.Descriptor().Oneofs().ByName("payload")); field != nil {
		return string(field.Name())
	}
	return ""
}
