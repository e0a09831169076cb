package tally

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"
)

const maxAttempts = 9

// firstPause doubles after each attempt, so that all pauses take 13 to 26 seconds.
var firstPause = 50 * time.Millisecond

// retry repeats an idempotent request while it fails for a temporary cause.
func retry(ctx context.Context, request func() error) error {
	for attempt, pause := 1, firstPause; ; attempt, pause = attempt+1, 2*pause {
		err := request()
		if err == nil || !isTemporary(err) || attempt == maxAttempts {
			return err
		}
		select {
		case <-time.After(pause + rand.N(pause)):
		case <-ctx.Done():
			if errors.Is(err, ctx.Err()) {
				return err
			}
			return fmt.Errorf("%w; the last attempt failed: %w", ctx.Err(), err)
		}
	}
}

func isTemporary(err error) bool {
	if errors.Is(err, ErrLevel) { // nodes that are too old cause status 503
		return false
	}
	switch httpStatus(err) {
	case 0:
		return errors.Is(err, ErrIO) || errors.Is(err, ErrTimeout)
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// httpStatus returns the status of the response that caused err, or 0 if there is none.
func httpStatus(err error) int {
	if problem, ok := errors.AsType[*Error](err); ok {
		return problem.HTTPStatus
	}
	return 0
}

// get reads from the server, with retries. The response is unverified.
func (c *Client) get(ctx context.Context, path string, out any) error {
	return retry(ctx, func() error { return c.call(ctx, http.MethodGet, path, nil, out) })
}
