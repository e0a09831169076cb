package tally

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

const (
	pollPause = 500 * time.Millisecond // between two reads of the log's size
	turnLimit = 50 * time.Millisecond  // for which one watch can hold up the next
)

// A watchHub is what the watches of a client share. It polls while any of them runs. The zero
// value is ready for use.
type watchHub struct {
	mu      sync.Mutex
	members int
	stop    context.CancelFunc // of the poll
	growth  chan struct{}      // closed and replaced when the log grows
	turn    chan struct{}      // has an element while it is a watch's turn
}

// join starts the poll if necessary. The caller must call leave once.
func (h *watchHub) join(c *Client) (leave func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.turn == nil {
		h.growth, h.turn = make(chan struct{}), make(chan struct{}, 1)
	}
	if h.members++; h.members == 1 {
		var ctx context.Context
		ctx, h.stop = context.WithCancel(context.Background())
		go h.poll(ctx, c)
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.members--; h.members == 0 {
			h.stop()
		}
	}
}

// grown returns a channel that is closed when an answer may have changed. Call it before asking.
func (h *watchHub) grown() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.growth
}

// poll reads the log's size, which the access level "gate" permits. The size is unverified,
// because it only decides how soon a watch asks.
func (h *watchHub) poll(ctx context.Context, c *Client) {
	var size uint64
	for {
		var ledger struct{ Records uint64 }
		attempt, cancel := context.WithTimeout(ctx, roundTimeout)
		err := c.call(attempt, http.MethodGet, "/v1/ledger", nil, &ledger)
		cancel()
		if err == nil && ledger.Records != size || errors.Is(err, ErrAccess) {
			h.mu.Lock()
			close(h.growth)
			h.growth = make(chan struct{})
			h.mu.Unlock()
		}
		size = ledger.Records // zero after a failure, because a recovery can restore the size
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollPause):
		}
	}
}

// takeTurn lets the watches ask one after another, so that they reuse one connection. A slow
// request keeps running, but loses its turn, so that it cannot delay the stops of others.
func (h *watchHub) takeTurn(ctx context.Context) (release func()) {
	select {
	case h.turn <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	pass := sync.OnceFunc(func() { <-h.turn })
	timer := time.AfterFunc(turnLimit, pass)
	return func() {
		timer.Stop()
		pass()
	}
}
