package tally

import (
	"context"
	"slices"
	"sync"
	"time"
)

const maxLeases = 8 // the sets of files that one watch follows

// A Watch follows a yes until it ends. It never resumes. It is safe for concurrent use.
type Watch struct {
	client *Client
	maxAge time.Duration
	ctx    context.Context
	end    context.CancelCauseFunc

	mu      sync.Mutex
	leases  []*lease // one for each set of files, with that of the present files last
	baseDir string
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
//   - The files have changed, and the new ones get a no or no answer.
//   - ctx ends. Cancel it to release the watch.
//
// An adapter in Dir is watched only on a checked base. Without BaseDir or BaseRoot, that is the
// folder or the snapshot in the Hugging Face cache that the adapter's configuration names; load it
// from [Watch.BaseDir]. If there is none, the error is [ErrNotFound], unless q has AnyBase.
//
// The watch compares the names, sizes and times of the files every second. It hashes those that
// differ once the folders have been quiet for 3 seconds, and after 30 seconds at the latest. If
// the new files get a yes, it follows both answers, because either may be loaded. A ninth set of
// files ends it with [ErrMismatch]. Ignored files, and a folder that is wholly gone, end nothing.
//
// The watches of a Client share one poll of the log's size. When the log grows, each repeats its
// question without a proof. It verifies a proof if the answer changes, and after a quarter of
// maxAge. The access level "gate" is enough.
func (c *Client) Watch(ctx context.Context, q Question, maxAge time.Duration) (*Watch, error) {
	w, files, err := c.openWatch(ctx, q, maxAge)
	if files != nil {
		go files.follow()
	}
	return w, err
}

// openWatch leaves it to the caller to follow the files, which are nil if q has no folder.
func (c *Client) openWatch(ctx context.Context, q Question, maxAge time.Duration) (w *Watch, files *watchedFiles, err error) {
	if maxAge == 0 {
		maxAge = 10 * time.Minute
	}
	if maxAge < time.Second {
		return nil, nil, errorf(ErrInvalid, "the maximum age %v is less than a second; give a duration such as time.Minute", maxAge)
	}
	w = &Watch{client: c, maxAge: maxAge}
	w.ctx, w.end = context.WithCancelCause(ctx)
	if q.Dir == "" && q.BaseDir == "" {
		err = w.add(query{Question: q}, "")
	} else {
		files, err = watchFiles(w, q)
	}
	if err != nil {
		w.end(err)
		return nil, nil, err
	}
	return w, files, nil
}

// add makes q the question about the present files. Calls must not overlap.
func (w *Watch) add(q query, baseDir string) (err error) {
	var present *lease
	switch at := slices.IndexFunc(w.leases, func(l *lease) bool { return l.question == q }); {
	case at >= 0:
		present = w.leases[at]
	case len(w.leases) == maxLeases:
		return errorf(ErrMismatch, "the folders have had more than %d sets of files, and any of them may "+
			"be loaded; load the model again under a new watch", maxLeases)
	default:
		if present, err = w.startLease(q); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leases = append(slices.DeleteFunc(w.leases, func(l *lease) bool { return l == present }), present)
	w.baseDir = baseDir
	return nil
}

// BaseDir returns the absolute path of the base model's folder that was checked, or "" if none
// was. Load the base from there, and not by the name in the adapter's configuration.
func (w *Watch) BaseDir() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.baseDir
}

// Done returns a channel that is closed when the artifact must stop.
func (w *Watch) Done() <-chan struct{} { return w.ctx.Done() }

// Answer returns the latest verified yes, or the reason why the watch has ended. It does not
// block, so a model server can call it for each request. Stop the artifact after any error.
func (w *Watch) Answer() (Answer, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var answer Answer
	for _, l := range w.leases {
		answer = l.current()
	}
	if err := context.Cause(w.ctx); err != nil {
		return Answer{}, err
	}
	return answer, nil
}

// Wait blocks until the artifact must stop, and returns the reason, which is never nil. After a
// no, it is the error of [Client.Check].
func (w *Watch) Wait() error {
	<-w.Done()
	return context.Cause(w.ctx)
}
