package tally

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"time"
)

// A Cursor is a position in the log. Its zero value is the beginning. It can be stored as JSON.
type Cursor struct {
	// Next is the index of the next record.
	Next uint64 `json:"next"`
	// Root is the Merkle root of all records before Next. If it is zero, [Client.Follow] cannot
	// tell whether those records are still the ones that the caller has read.
	Root Hash `json:"root"`
}

// A LostError reports that a disaster recovery has dropped records that the caller has read.
// Discard the records from index From on, and follow again with the Cursor of an earlier record.
// It matches [ErrLost].
type LostError struct {
	From uint64
}

func (e *LostError) Error() string {
	return fmt.Sprintf("tally: the ledger was recovered; discard the records from index %d on, and read them again", e.From)
}

func (e *LostError) Unwrap() error { return ErrLost }

// Follow yields every record from a position on, in order, and then waits for new ones. Each
// record is verified, and continues the history of the record before it. A server can delay
// records, but cannot change or omit one. For that reason there is no filter.
//
// The sequence ends when the loop does, or after one error: that of ctx, a [*LostError],
// [ErrSplitView] if the log has forked, [ErrProof] if the server altered records, or a failure
// that outlasts the retries. To resume, pass the Cursor of the last record that you processed.
func (c *Client) Follow(ctx context.Context, from Cursor) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		tree, err := c.resume(ctx, from)
		for err == nil {
			var records []Record
			records, tree, err = c.nextRecords(ctx, tree)
			for _, record := range records {
				if err = ctx.Err(); err != nil {
					break
				}
				if !yield(record, nil) {
					return
				}
			}
		}
		yield(Record{}, err)
	}
}

// resume returns the tree of the records before a cursor, if the log still has them.
func (c *Client) resume(ctx context.Context, at Cursor) (frontier, error) {
	if at.Next == 0 {
		return frontier{}, nil
	}
	last, err := c.prove(ctx, at.Next-1)
	if err == nil && !at.Root.IsZero() && last.Cursor != at {
		err = errorf(ErrSplitView, "the log's first %d records differ from those that were read earlier; check that the cursor belongs to this ledger, and tell its operator", at.Next)
	}
	if errors.Is(err, ErrSplitView) || errors.Is(err, ErrNotFound) {
		for recovery, failure := range c.search(ctx, "", "ledger.recovered", func(r Record) bool { return r.Index < at.Next }) {
			if failure != nil {
				return frontier{}, errors.Join(err, failure)
			}
			return frontier{}, &LostError{From: recovery.Index}
		}
	}
	return last.tree, err
}

// nextRecords waits for the records that follow tree, and returns them with the extended tree.
// The receipt of the last record proves all of them, because it determines the tree's root.
func (c *Client) nextRecords(ctx context.Context, tree frontier) ([]Record, frontier, error) {
	page, err := c.awaitPage(ctx, tree.size)
	if err != nil {
		return nil, tree, err
	}
	if page.LostFrom != 0 {
		return nil, tree, c.explainMismatch(ctx, tree)
	}
	records, extended := make([]Record, len(page.Records)), tree
	var unproven [][]byte // the leaves since the last receipt
	for i, text := range page.Records {
		leaf, exact := leafFromJSON(text)
		if exact && i < len(records)-1 {
			extended, unproven = extended.with(leaf), append(unproven, leaf)
			if records[i], err = newRecord(leaf, extended); err != nil {
				return nil, tree, err
			}
			continue
		}
		p, err := c.prove(ctx, extended.size)
		if err != nil {
			return nil, tree, err
		}
		if extended = extended.with(p.leaf); extended.cursor() != p.Cursor {
			return nil, tree, c.explainMismatch(ctx, tree)
		}
		if err := c.trust.rememberStops(ctx, unproven, p); err != nil {
			return nil, tree, err
		}
		records[i], unproven = p.Record, nil
	}
	return records, extended, nil
}

// awaitPage polls at most once a second, even if the server does not wait for records.
func (c *Client) awaitPage(ctx context.Context, from uint64) (page, error) {
	for {
		earliest := time.After(time.Second)
		page, err := c.readPage(ctx, from, url.Values{"wait": {"20"}})
		if err != nil || len(page.Records) > 0 || page.LostFrom != 0 {
			return page, err
		}
		select {
		case <-earliest:
		case <-ctx.Done():
			return page, ctx.Err()
		}
	}
}

// explainMismatch distinguishes a changed history from a false page.
func (c *Client) explainMismatch(ctx context.Context, tree frontier) error {
	if _, err := c.resume(ctx, tree.cursor()); err != nil {
		return err
	}
	return errorf(ErrProof, "the server's records from index %d on are not those of the log; use another server", tree.size)
}
