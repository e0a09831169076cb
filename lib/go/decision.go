package tally

import (
	"context"
	"fmt"
	"net/url"
	"time"
)

// A Decision is what has become of a request for approval. It is an unverified response, which
// tells a job when to go on. Only [Client.Check] tells whether the version may run.
type Decision struct {
	// State is "ready" (every requirement for a promotion is met), "approved" (promoted), "open",
	// "rejected", "withdrawn", "expired" (a new request is needed) or "stopped".
	State string `json:"state"`
	Why   string `json:"why"`   // for people; for an open request, it says what is missing
	Index uint64 `json:"index"` // of the promotion, rejection or withdrawal; otherwise 0
}

// Granted reports whether the version can be promoted, or has been.
func (d Decision) Granted() bool { return d.State == "ready" || d.State == "approved" }

// WaitForDecision waits while a request is open, as "tally request --wait" does. The request is
// the Record of the result of [Writer.RequestApproval]. A refusal is no error, so test
// [Decision.Granted].
//
// The call outlasts outages. If ctx ends first, the error matches ctx.Err(), and the Decision is
// the last one that the server gave, or the zero value.
func (c *Client) WaitForDecision(ctx context.Context, request Record) (Decision, error) {
	if request.Event.GetApprovalRequested() == nil {
		return Decision{}, errorf(ErrInvalid, "record %d is not a request for approval", request.Index)
	}
	var last Decision
	for {
		earliest := time.After(time.Second)
		var response struct {
			Decision
			Size uint64 `json:"size"`
		}
		err := c.get(ctx, fmt.Sprintf("/v1/decisions/%d", request.Index), &response)
		switch {
		case err == nil && response.State != "open":
			return response.Decision, nil
		case err == nil:
			last = response.Decision
			// The wait is short, because a delay can end, or a base be stopped, without a record about
			// the version. If it fails, the next round meets the cause.
			_, _ = c.readPage(ctx, response.Size, url.Values{"subject": {request.Event.Subject}, "wait": {"10"}})
		case !isTemporary(err) && ctx.Err() == nil:
			return last, err
		}
		select {
		case <-earliest:
		case <-ctx.Done():
			if err != nil {
				return last, fmt.Errorf("%w; the last attempt failed: %w", ctx.Err(), err)
			}
			return last, ctx.Err()
		}
	}
}
