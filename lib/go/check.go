package tally

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// Check asks whether an artifact may run now, as "tally check" does.
//
// The error is nil only for a verified yes. For a no, the error matches [ErrMayNotRun] and
// a [Code] such as [ErrRevoked], and the answer gives the reason. After any other error
// the answer is the zero value, and the artifact must not run either.
//
// A yes comes from a status proof of q that satisfies the trust file. The proof is at most
// 10 minutes old (see [WithMaxProofAge]), and no older than the trust file's checkpoint. It
// also follows every stop of the artifact or its inputs that c has verified, by a check, a
// receipt or [Client.Follow]; otherwise the error is [ErrStale]. Within these bounds, a
// dishonest server can hide another revocation by repeating an earlier proof.
//
// If a recovery of the ledger loses a stop that a check of c has seen, the answer remains no,
// with the cause "lost_stop", until the stop is recorded again. A new Client knows no stops.
func (c *Client) Check(ctx context.Context, q Question) (Answer, error) {
	answer, _, err := c.check(ctx, q, c.postCheck)
	return answer, err
}

// check sends the module's requests through ask. It also returns the keys on which a yes depends.
func (c *Client) check(ctx context.Context, q Question, ask func(context.Context, []byte) ([]byte, error)) (Answer, []mark, error) {
	// A stop can be verified while a check is in flight, so an honest server gets another attempt.
	for range 3 {
		answer, depends, err := c.checkOnce(ctx, q, ask)
		if err != nil || !c.trust.knowsLaterStop(depends) {
			return answer, depends, err
		}
	}
	return Answer{}, nil, errorf(ErrStale, "the status proof is older than a verified stop that may "+
		"concern the artifact; try again once the server can prove newer records")
}

func (c *Client) checkOnce(ctx context.Context, q Question, ask func(context.Context, []byte) ([]byte, error)) (Answer, []mark, error) {
	seen := c.seen.load()
	call, err := q.call("check", "--quiet",
		fmt.Sprintf("--max-age=%ds", c.maxProofAge/time.Second),
		fmt.Sprintf("--seen-size=%d", seen.Size),
		fmt.Sprintf("--seen-recovered-ms=%d", seen.RecoveredMS))
	if err == nil {
		err = c.trust.stops.passSeen(&call)
	}
	if err != nil {
		return Answer{}, nil, err
	}
	call.Now, call.Ask, call.Server = c.now, ask, c.url
	var out answerOutput
	depends, err := c.trust.runDepending(ctx, call, &out)
	answer, err := out.answer([]byte(out.ProofText), err)
	// After a no, witnessed proofs that lag must still serve other artifacts.
	if err == nil || !c.trust.witnessed {
		c.seen.advance(out.Seen)
	}
	return answer, depends, err
}

// postCheck carries one request of the module to the server.
func (c *Client) postCheck(ctx context.Context, request []byte) ([]byte, error) {
	var response json.RawMessage
	err := c.call(ctx, http.MethodPost, "/v1/check", json.RawMessage(request), &response)
	if err != nil && !errors.Is(err, ErrMayNotRun) {
		return nil, err
	}
	return response, nil
}

// A position orders checkpoints. A recovery can shorten the log, so it takes precedence.
type position struct {
	RecoveredMS uint64 `json:"recovered_ms"`
	Size        uint64 `json:"size"`
}

// newestPosition holds the maximum of the positions that it has been given.
type newestPosition struct {
	mu sync.Mutex
	at position
}

func (n *newestPosition) load() position {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.at
}

func (n *newestPosition) advance(to position) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if cmp.Or(cmp.Compare(to.RecoveredMS, n.at.RecoveredMS), cmp.Compare(to.Size, n.at.Size)) > 0 {
		n.at = to
	}
}
