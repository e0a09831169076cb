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

	"tally.example/tally.git/lib/go/internal/verifier"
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
	answer, _, err := c.check(ctx, query{Question: q}, c.postCheck)
	return answer, err
}

// A query is a question with what only a watch adds to it.
type query struct {
	Question
	digests *verifier.Digests // is set if a watch will follow the folders
	repeat  string            // what the folders added to the question, if it has only their roots
}

func (q query) call(args ...string) (verifier.Call, error) {
	if q.digests != nil {
		args = append(args, "--watch")
	}
	if q.AnyBase {
		args = append(args, "--any-base")
	}
	if q.repeat != "" {
		args = append(args, "--repeat="+q.repeat)
	}
	call, err := q.Question.call(args...)
	call.Digests, call.AsLoader = q.digests, q.digests != nil
	return call, err
}

// check sends the module's requests through ask. It also returns the rest of the module's output.
func (c *Client) check(ctx context.Context, q query, ask func(context.Context, []byte) ([]byte, error)) (Answer, answerOutput, error) {
	// A stop can be verified while a check is in flight, so an honest server gets another attempt.
	for range 3 {
		answer, out, err := c.checkOnce(ctx, q, ask)
		if err != nil || !c.trust.knowsLaterStop(out.depends) {
			return answer, out, err
		}
	}
	return Answer{}, answerOutput{}, errorf(ErrStale, "the status proof is older than a verified stop that may "+
		"concern the artifact; try again once the server can prove newer records")
}

func (c *Client) checkOnce(ctx context.Context, q query, ask func(context.Context, []byte) ([]byte, error)) (Answer, answerOutput, error) {
	seen := c.seen.load()
	call, err := q.call("check", "--quiet",
		fmt.Sprintf("--max-age=%ds", c.maxProofAge/time.Second),
		fmt.Sprintf("--seen-size=%d", seen.Size),
		fmt.Sprintf("--seen-recovered-ms=%d", seen.RecoveredMS))
	if err == nil {
		err = c.trust.stops.passSeen(&call)
	}
	if err != nil {
		return Answer{}, answerOutput{}, err
	}
	call.Now, call.Ask, call.Server = c.now, ask, c.url
	var out answerOutput
	out.depends, err = c.trust.runDepending(ctx, call, &out)
	answer, err := out.answer([]byte(out.ProofText), err)
	// After a no, witnessed proofs that lag must still serve other artifacts.
	if err == nil || !c.trust.witnessed {
		c.seen.advance(out.Seen)
	}
	return answer, out, err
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
