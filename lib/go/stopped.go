package tally

import (
	"context"
	"fmt"
	"net/url"
	"time"
)

// A Stop is a no for a version that says more than that the version lacks an approval.
type Stop struct {
	// Environment is one in which the version has or had an approval. "" stands for all other
	// environments, and for a new approval. If only that is stopped, the approvals still hold.
	Environment string `json:"environment"`
	Reason      string `json:"reason"` // of a check's no, such as "input_revoked"
	Cause       Cause  `json:"cause"`
	// From is when a withdrawal of data will take effect there. It is zero if the no has begun.
	From time.Time `json:"from,omitzero"`
}

// A StoppedVersion is a version that is stopped, or will be.
type StoppedVersion struct {
	Version string `json:"version"` // such as "model/scorer/version/1"
	Stops   []Stop `json:"stops"`   // at least one
}

// A StoppedList has all stopped versions as of one moment, in the order of their names.
type StoppedList struct {
	Versions []StoppedVersion `json:"items"`
	Size     uint64           `json:"size"` // the number of records that the list covers
	Time     time.Time        `json:"time"`
}

// Stopped lists the versions that a stop has reached by any path, such as their base, their data
// or a copy of their weights. They need not be approved or deployed. The list has the versions
// of one model, such as "scorer", or of all models if model is "". It needs full access, and one
// request for each 500 stopped versions or 10,000 registrations.
//
// The list covers at least the records before the cursor, which may be zero; otherwise the error
// is [ErrStale]. After any error there is no list, so keep the previous one. The list is the
// server's unverified response: use [Client.Check] to decide whether a version may run.
func (c *Client) Stopped(ctx context.Context, model string, covered Cursor) (StoppedList, error) {
	query := url.Values{"limit": {"500"}}
	if model != "" {
		query.Set("model", model)
	}
	var list StoppedList
	for {
		var page struct {
			StoppedList
			Next string `json:"next"`
		}
		if err := c.get(ctx, "/v1/stops?"+query.Encode(), &page); err != nil {
			return StoppedList{}, fmt.Errorf("listing the stopped versions: %w", err)
		}
		if page.Versions == nil || page.Size == 0 || page.Next != "" && page.Next == query.Get("cursor") {
			return StoppedList{}, errorf(ErrMalformed, "the server's response is not a page of stopped versions")
		}
		if page.Size < covered.Next {
			return StoppedList{}, errorf(ErrStale,
				"the list of stopped versions covers only %d of %d records; try again, or use another server", page.Size, covered.Next)
		}
		list = StoppedList{append(list.Versions, page.Versions...), page.Size, page.Time}
		if page.Next == "" {
			return list, nil
		}
		query.Set("cursor", page.Next)
	}
}
