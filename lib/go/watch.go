package tally

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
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

// A Watch follows a yes until it ends. It never resumes. It is safe for concurrent use.
type Watch struct {
	client *Client
	maxAge time.Duration
	ctx    context.Context
	end    context.CancelCauseFunc
	wake   chan struct{} // has an element if the yes must be verified now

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

// Watch checks an artifact as [Client.Check] does, and then follows the yes in the background.
// The watch ends for one of these reasons:
//
//   - The server answers no. A recorded stop usually arrives within a second.
//   - No check has confirmed the yes for maxAge ([ErrTimeout]). Zero means 10 minutes.
//   - The yes reaches its ValidUntil, and no renewal is confirmed within 2 seconds ([ErrStale]).
//   - The client has verified a later stop that may concern the artifact, and no proof that
//     follows it confirms the yes within 10 seconds ([ErrStale]). With outside witnesses, whose
//     proofs lag, that time is at least a quarter of maxAge.
//   - The server has refused access ([ErrAccess]), or has been too old ([ErrLevel]), for 5 seconds.
//   - ctx ends. Cancel it to release the watch.
//
// The files are read only at the start, unless the answer depends on more than their roots. That
// is so for an Ollama model with two identities, and for a registration that omits weight
// digests or includes ignored files.
//
// The watches of a Client share one poll of the log's size. When the log grows, each repeats its
// question without a proof. It verifies a proof if the answer changes, and after a quarter of
// maxAge. The access level "gate" is enough.
func (c *Client) Watch(ctx context.Context, q Question, maxAge time.Duration) (*Watch, error) {
	if maxAge == 0 {
		maxAge = 10 * time.Minute
	}
	if maxAge < time.Second {
		return nil, errorf(ErrInvalid, "the maximum age %v is less than a second; give a duration such as time.Minute", maxAge)
	}
	if err := q.validate(); err != nil {
		return nil, err
	}
	leave := c.hub.join(c)
	grown := c.hub.grown()
	last, err := c.checkFirst(ctx, q)
	if err != nil {
		leave()
		return nil, err
	}
	w := &Watch{client: c, maxAge: maxAge, stopGrace: stopGrace, wake: make(chan struct{}, 1)}
	if c.trust.witnessed {
		w.stopGrace = max(stopGrace, maxAge/4)
	}
	w.ctx, w.end = context.WithCancelCause(ctx)
	w.confirm(last)
	go func() {
		defer leave()
		defer w.timer.Stop()
		w.follow(last, grown)
	}()
	return w, nil
}

// Done returns a channel that is closed when the artifact must stop.
func (w *Watch) Done() <-chan struct{} { return w.ctx.Done() }

// Answer returns the latest verified yes, or the reason why the watch has ended. It does not
// block, so a model server can call it for each request. Stop the artifact after any error.
func (w *Watch) Answer() (Answer, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endIfLapsed()
	if err := context.Cause(w.ctx); err != nil {
		return Answer{}, err
	}
	return w.answer, nil
}

// Wait blocks until the artifact must stop, and returns the reason, which is never nil. After a
// no, it is the error of [Client.Check].
func (w *Watch) Wait() error {
	<-w.Done()
	return context.Cause(w.ctx)
}

// A round is a verified yes, and what is needed to repeat it.
type round struct {
	question Question
	answer   Answer
	depends  []mark
	sent     time.Time
	requests requestLog
}

// A requestLog maps the requests of a check to whether the server answered yes.
type requestLog map[string]bool

func (c *Client) checkRound(ctx context.Context, q Question) (r round, err error) {
	r = round{question: q, sent: time.Now(), requests: requestLog{}}
	r.answer, r.depends, err = c.check(ctx, q, func(ctx context.Context, request []byte) ([]byte, error) {
		response, err := c.postCheck(ctx, request)
		var reply struct{ Allowed bool }
		r.requests[string(request)] = json.Unmarshal(response, &reply) == nil && reply.Allowed
		return response, err
	})
	return r, err
}

// checkFirst replaces the folders with their roots, if the module then asks the same questions.
func (c *Client) checkFirst(ctx context.Context, q Question) (round, error) {
	first, err := c.checkRound(ctx, q)
	if err != nil || q.Dir == "" && q.BaseDir == "" {
		return first, err
	}
	sawNo := false
	for request := range first.requests {
		var roots struct{ Root, Base Hash }
		if json.Unmarshal([]byte(request), &roots) != nil {
			continue
		}
		byRoots := q
		if q.Dir != "" {
			byRoots.Dir, byRoots.Root = "", roots.Root
		}
		if q.BaseDir != "" {
			byRoots.BaseDir, byRoots.BaseRoot = "", roots.Base
		}
		second, err := c.checkRound(ctx, byRoots)
		switch {
		case errors.Is(err, ErrMayNotRun):
			sawNo = true
		case err != nil || maps.Equal(first.requests, second.requests):
			return second, err
		}
	}
	if sawNo { // which may be a stop that came after the first answer
		first, err = c.checkRound(ctx, q)
	}
	first.sent = time.Now() // reading the folders can take longer than the maximum age
	return first, err
}

// due returns when the yes must be verified again.
func (w *Watch) due(last round) time.Time {
	due := last.sent.Add(w.maxAge / 4)
	if until := last.answer.ValidUntil; !until.IsZero() && until.Before(due) {
		return until
	}
	return due
}

func (w *Watch) follow(last round, grown <-chan struct{}) {
	for err := error(nil); ; {
		pause := min(probePause, max(time.Until(w.due(last)), pollPause))
		if err != nil {
			pause, grown = min(retryPause, w.maxAge/4), nil
		}
		select {
		case <-w.Done():
			return
		case <-grown:
		case <-w.wake:
		case <-time.After(pause):
		}
		grown = w.client.hub.grown()
		if last, err = w.repeat(last); errors.Is(err, ErrMayNotRun) {
			w.end(err)
		} else {
			w.noteOutcome(err)
		}
	}
}

// repeat verifies the answer if it has changed or is due. Only a verified yes extends the watch.
func (w *Watch) repeat(last round) (round, error) {
	release := w.client.hub.takeTurn(w.ctx)
	defer release()
	changed, refusal := w.client.probe(w.ctx, last.requests)
	if !changed && (refusal != nil || time.Now().Before(w.due(last)) && !w.client.trust.knowsLaterStop(last.depends)) {
		return last, refusal
	}
	next, err := w.client.checkRound(w.ctx, last.question)
	if err != nil && refusal != nil && !errors.Is(err, ErrMayNotRun) {
		return last, refusal // a no needs no proof
	}
	if err != nil {
		return last, err
	}
	w.confirm(next)
	return next, nil
}

// probe repeats the requests without proofs, and reports whether an answer has changed. If a yes
// has changed, the error is the server's no.
func (c *Client) probe(ctx context.Context, requests requestLog) (changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	for text, wasYes := range requests {
		var request map[string]json.RawMessage
		if err := json.Unmarshal([]byte(text), &request); err != nil {
			return true, nil
		}
		delete(request, "proof")
		err := c.call(ctx, http.MethodPost, "/v1/check", request, nil)
		if err != nil && !errors.Is(err, ErrMayNotRun) {
			return false, err
		}
		if err != nil && wasYes {
			return true, err
		}
		changed = changed || err == nil && !wasYes
	}
	return changed, nil
}

// confirm starts the age of the yes anew, unless the watch has lapsed in the meantime.
func (w *Watch) confirm(r round) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.endIfLapsed()
	}
	w.answer, w.depends, w.failure, w.refusedAt = r.answer, r.depends, nil, time.Time{}
	w.deadline = r.sent.Add(w.maxAge)
	w.lapse = errorf(ErrTimeout, "no check has confirmed the yes for %v", w.maxAge)
	if until := r.answer.ValidUntil; !until.IsZero() && until.Add(expiryGrace).Before(w.deadline) {
		w.deadline = until.Add(expiryGrace)
		w.lapse = errorf(ErrStale, "the yes expired at %v, and no renewal was confirmed", until.UTC().Format(time.RFC3339))
	}
	if w.timer == nil {
		w.timer = time.AfterFunc(pollPause, w.onTimer)
	}
	w.endIfLapsed()
}

// onTimer ends the watch, or waits again. It does not depend on any request.
func (w *Watch) onTimer() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.endIfLapsed(); w.ctx.Err() == nil {
		w.timer.Reset(min(pollPause, time.Until(w.deadline)))
	}
}

// noteOutcome keeps the failure of an attempt for the final error, and ends a watch whose server
// keeps refusing access or stays too old. Neither is an outage, which the yes may outlast.
func (w *Watch) noteOutcome(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failure = err
	isRefusal := errors.Is(err, ErrAccess) || errors.Is(err, ErrLevel)
	switch {
	case err == nil:
		w.refusedAt = time.Time{}
	case isRefusal && w.refusedAt.IsZero():
		w.refusedAt = time.Now()
	case isRefusal && time.Since(w.refusedAt) >= accessGrace:
		w.end(err)
	}
	w.endIfLapsed()
}

// noteLaterStop shortens the yes if the client has verified a stop that its proof lacks. Not every
// such event ends the yes, so a later proof decides. The caller holds the lock.
func (w *Watch) noteLaterStop() {
	if !w.client.trust.knowsLaterStop(w.depends) {
		return
	}
	w.depends = nil
	if limit := time.Now().Add(w.stopGrace); limit.Before(w.deadline) {
		w.deadline = limit
		w.lapse = errorf(ErrStale, "a verified stop may concern the artifact, and no later proof has confirmed the yes")
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// endIfLapsed reads both clocks, because the monotonic one stops while the machine is suspended.
// The caller holds the lock.
func (w *Watch) endIfLapsed() {
	w.noteLaterStop()
	now := time.Now()
	switch {
	case now.Before(w.deadline) && now.Round(0).Before(w.deadline):
	case w.failure != nil:
		w.end(fmt.Errorf("%w; the last attempt failed: %w", w.lapse, w.failure))
	default:
		w.end(w.lapse)
	}
}
