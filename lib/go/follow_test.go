package tally

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
)

func TestFollow(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	large := newModel("denied")
	var documents []WriteOption
	for i := range 60 {
		documents = append(documents, WithDocument(fmt.Sprintf("kind-%040d", i), fmt.Append(nil, i)))
	}
	denied, err := f.writer("carol").Append(ctx, large, documents...)
	if wantError(t, err, ErrDenied); denied.Event.GetPayload() != nil {
		t.Error("the denied event was not truncated")
	}
	last := need(f.alice.Evaluate(ctx, newEvaluation("assistant/1")))
	read := func(from Cursor) (records []Record, err error) {
		for record, err := range f.client.Follow(ctx, from) {
			if err != nil {
				return records, err
			}
			if records = append(records, record); record.Index >= last.Index {
				break
			}
		}
		return records, nil
	}
	log := need(read(Cursor{}))
	same := func(a, b Record) bool { return proto.Equal(a.Raw, b.Raw) && a.Cursor == b.Cursor }
	honest := need(f.client.readPage(ctx, 0, url.Values{}))

	t.Run("from every position", func(t *testing.T) {
		for i, record := range log[:last.Index] {
			if record.Index != uint64(i) || !slices.EqualFunc(need(read(record.Cursor)), log[i+1:], same) {
				t.Errorf("the records after %d differ", i)
			}
		}
		if got := log[denied.Index]; got.Allowed || got.EventHash != denied.EventHash || !log[last.Index].Allowed {
			t.Errorf("got %v for the denial", got)
		}
	})

	t.Run("one receipt proves a page", func(t *testing.T) {
		for _, text := range honest.Records {
			if _, exact := leafFromJSON(text); !exact {
				t.Errorf("cannot restore %s", text)
			}
		}
	})

	t.Run("false pages", func(t *testing.T) {
		i := int(denied.Index)
		allowed := bytes.Replace(honest.Records[i], []byte("VERDICT_DENY"), []byte("VERDICT_ALLOW"), 1)
		before, _ := leafFromJSON(honest.Records[i])
		after, _ := leafFromJSON(allowed)
		rehashed := bytes.Replace(allowed, []byte(leafHash(before).String()), []byte(leafHash(after).String()), 1)
		for name, test := range map[string]struct {
			instead []json.RawMessage
			want    error
		}{
			"omitted":  {nil, ErrProof},
			"repeated": {honest.Records[i-1 : i], ErrProof},
			"rehashed": {[]json.RawMessage{rehashed}, ErrProof},
			"altered":  {[]json.RawMessage{allowed}, nil}, // the record comes from its receipt
			"unknown":  {[]json.RawMessage{[]byte(`{"event": [1], "index": {}}`)}, nil},
		} {
			t.Run(name, func(t *testing.T) {
				lie := page{Records: slices.Concat(honest.Records[:i], test.instead, honest.Records[i+1:])}
				f.replace(t, "/v1/records", need(json.Marshal(lie)))
				got, err := read(Cursor{})
				if wantError(t, err, test.want); !slices.EqualFunc(got, log[:len(got)], same) {
					t.Error("a false record was yielded")
				}
			})
		}
		f.replace(t, "/v1/records", []byte(`{"lost_from": 2}`))
		_, err := read(log[5].Cursor)
		wantError(t, err, ErrProof)
	})

	t.Run("another history", func(t *testing.T) {
		_, err := read(Cursor{Next: 5, Root: log[3].Cursor.Root})
		wantError(t, err, ErrSplitView)
		_, err = read(Cursor{Next: 5000})
		wantError(t, err, ErrNotFound)
	})

	t.Run("new records until cancellation", func(t *testing.T) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var end error
		for record, err := range f.client.Follow(ctx, Cursor{Next: last.Index}) {
			if end = err; record.Index == last.Index {
				need(f.alice.Append(ctx, newModel("new")))
			} else if record.Event.GetSubject() == "model/new" {
				cancel()
			}
		}
		wantError(t, end, context.Canceled)
	})
}
