package tally

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	expiryGrace  = 2 * time.Second  // for the confirmation of a renewal
	stopGrace    = 10 * time.Second // for a proof that follows a verified stop
	retryPause   = time.Second      // after a failure
	probePause   = 15 * time.Second // while the log does not grow
	roundTimeout = 10 * time.Second // of one unverified request
)

// accessGrace lets a token be replaced. Tests shorten it.
var accessGrace = 5 * time.Second

// A lease keeps confirming the yes for one question, and ends its watch when it cannot.
type lease struct {
	client   *Client
	question query
	maxAge   time.Duration
	ctx      context.Context // of the watch
	end      context.CancelCauseFunc
	wake     chan struct{} // has an element if the yes must be verified now

	mu        sync.Mutex
	answer    Answer
	depends   []mark // of the yes; nil once a verified stop has followed its proof
	stopGrace time.Duration
	deadline  time.Time // of the yes
	lapse     error     // the reason that applies at the deadline
	failure   error     // of the last attempt, or nil
	refusedAt time.Time // since when the server has refused access or been too old, or zero
	timer     *time.Timer
}

// startLease verifies the yes for a question that has no folders, and follows it until the watch ends.
func (w *Watch) startLease(q query) (*lease, error) {
	c := w.client
	leave := c.hub.join(c)
	grown := c.hub.grown()
	first, err := c.checkRound(w.ctx, q)
	if err != nil {
		leave()
		return nil, err
	}
	l := &lease{client: c, question: q, maxAge: w.maxAge, ctx: w.ctx, end: w.end, stopGrace: stopGrace, wake: make(chan struct{}, 1)}
	if c.trust.witnessed {
		l.stopGrace = max(stopGrace, l.maxAge/4)
	}
	l.confirm(first)
	go func() {
		defer leave()
		defer l.timer.Stop()
		l.follow(first, grown)
	}()
	return l, nil
}

// current returns the latest yes. It counts only if the watch has not ended after the call.
func (l *lease) current() Answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endIfLapsed()
	return l.answer
}

// A round is a verified yes, and what is needed to repeat it.
type round struct {
	answer   Answer
	depends  []mark
	sent     time.Time
	requests requestLog
}

// A requestLog maps the requests of a check to the codes of the server's answers, with 0 for a yes.
// A yes can rest on a no: a model's other identity may lack an approval, but may not be stopped.
type requestLog map[string]Code

func (c *Client) checkRound(ctx context.Context, q query) (r round, err error) {
	r = round{sent: time.Now(), requests: requestLog{}}
	var out answerOutput
	r.answer, out, err = c.check(ctx, q, func(ctx context.Context, request []byte) ([]byte, error) {
		response, err := c.postCheck(ctx, request)
		var reply struct{ Code Code }
		_ = json.Unmarshal(response, &reply) // the module refuses a malformed response
		r.requests[string(request)] = reply.Code
		return response, err
	})
	r.depends = out.depends
	return r, err
}

// due returns when the yes must be verified again.
func (l *lease) due(last round) time.Time {
	due := last.sent.Add(l.maxAge / 4)
	if until := last.answer.ValidUntil; !until.IsZero() && until.Before(due) {
		return until
	}
	return due
}

func (l *lease) follow(last round, grown <-chan struct{}) {
	for err := error(nil); ; {
		pause := min(probePause, max(time.Until(l.due(last)), pollPause))
		if err != nil {
			pause, grown = min(retryPause, l.maxAge/4), nil
		}
		select {
		case <-l.ctx.Done():
			return
		case <-grown:
		case <-l.wake:
		case <-time.After(pause):
		}
		grown = l.client.hub.grown()
		if last, err = l.repeat(last); errors.Is(err, ErrMayNotRun) {
			l.end(err)
		} else {
			l.noteOutcome(err)
		}
	}
}

// repeat verifies the answer if it has changed or is due. Only a verified yes extends the watch.
func (l *lease) repeat(last round) (round, error) {
	release := l.client.hub.takeTurn(l.ctx)
	defer release()
	changed, refusal := l.client.probe(l.ctx, last.requests)
	if !changed && (refusal != nil || time.Now().Before(l.due(last)) && !l.client.trust.knowsLaterStop(last.depends)) {
		return last, refusal
	}
	next, err := l.client.checkRound(l.ctx, l.question)
	if err != nil && refusal != nil && !errors.Is(err, ErrMayNotRun) {
		return last, refusal // a no needs no proof
	}
	if err != nil {
		return last, err
	}
	l.confirm(next)
	return next, nil
}

// probe repeats the requests without proofs, and reports whether an answer has changed. If a yes
// has changed, the error is the server's no.
func (c *Client) probe(ctx context.Context, requests requestLog) (changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	for text, was := range requests {
		var request map[string]json.RawMessage
		if err := json.Unmarshal([]byte(text), &request); err != nil {
			return true, nil
		}
		delete(request, "proof")
		err := c.call(ctx, http.MethodPost, "/v1/check", request, nil)
		if err != nil && !errors.Is(err, ErrMayNotRun) {
			return false, err
		}
		if err != nil && was == 0 {
			return true, err
		}
		changed = changed || was != 0 && !errors.Is(err, was)
	}
	return changed, nil
}

// confirm starts the age of the yes anew, unless the watch has lapsed in the meantime.
func (l *lease) confirm(r round) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.endIfLapsed()
	}
	l.answer, l.depends, l.failure, l.refusedAt = r.answer, r.depends, nil, time.Time{}
	l.deadline = r.sent.Add(l.maxAge)
	l.lapse = errorf(ErrTimeout, "no check has confirmed the yes for %v", l.maxAge)
	if until := r.answer.ValidUntil; !until.IsZero() && until.Add(expiryGrace).Before(l.deadline) {
		l.deadline = until.Add(expiryGrace)
		l.lapse = errorf(ErrStale, "the yes expired at %v, and no renewal was confirmed", until.UTC().Format(time.RFC3339))
	}
	if l.timer == nil {
		l.timer = time.AfterFunc(pollPause, l.onTimer)
	}
	l.endIfLapsed()
}

// onTimer ends the watch, or waits again. It does not depend on any request.
func (l *lease) onTimer() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.endIfLapsed(); l.ctx.Err() == nil {
		l.timer.Reset(min(pollPause, time.Until(l.deadline)))
	}
}

// noteOutcome keeps the failure of an attempt for the final error, and ends a watch whose server
// keeps refusing access or stays too old. Neither is an outage, which the yes may outlast.
func (l *lease) noteOutcome(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure = err
	isRefusal := errors.Is(err, ErrAccess) || errors.Is(err, ErrLevel)
	switch {
	case err == nil:
		l.refusedAt = time.Time{}
	case isRefusal && l.refusedAt.IsZero():
		l.refusedAt = time.Now()
	case isRefusal && time.Since(l.refusedAt) >= accessGrace:
		l.end(err)
	}
	l.endIfLapsed()
}

// noteLaterStop shortens the yes if the client has verified a stop that its proof lacks. Not every
// such event ends the yes, so a later proof decides. The caller holds the lock.
func (l *lease) noteLaterStop() {
	if !l.client.trust.knowsLaterStop(l.depends) {
		return
	}
	l.depends = nil
	if limit := time.Now().Add(l.stopGrace); limit.Before(l.deadline) {
		l.deadline = limit
		l.lapse = errorf(ErrStale, "a verified stop may concern the artifact, and no later proof has confirmed the yes")
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// endIfLapsed reads both clocks, because the monotonic one stops while the machine is suspended.
// The caller holds the lock.
func (l *lease) endIfLapsed() {
	l.noteLaterStop()
	now := time.Now()
	switch {
	case now.Before(l.deadline) && now.Round(0).Before(l.deadline):
	case l.failure != nil:
		l.end(fmt.Errorf("%w; the last attempt failed: %w", l.lapse, l.failure))
	default:
		l.end(l.lapse)
	}
}
