package tally

import (
	"encoding/json"
	"net/http"
)

// checkRelease fails if the response comes from a server that is too old for this module. The HTTP
// API states no release, so the test is for a member that every server from 0.8.0 on sends.
//
// Only checks, dry runs and drafts are tested, because only there does the server judge. A stop
// needs none of them, and a recorded event must never be reported as refused.
func checkRelease(path string, status int, body []byte) error {
	type members map[string]json.RawMessage
	var (
		judgement members
		sign      = "miss"
	)
	// A response that cannot be decoded has no judgement, and the caller reports it.
	switch path {
	case "/v1/check":
		var response struct{ Answer members }
		_ = json.Unmarshal(body, &response)
		judgement, sign = response.Answer, "cause"
	case "/v1/drafts", "/v1/dry-runs/drafts":
		var response struct{ Expected members }
		_ = json.Unmarshal(body, &response)
		judgement = response.Expected
	case "/v1/dry-runs":
		if status == http.StatusOK {
			_ = json.Unmarshal(body, &judgement)
		}
	}
	if _, found := judgement[sign]; found || judgement == nil {
		return nil
	}
	return &Error{
		Code:   ErrLevel,
		Detail: "the server runs a release before 0.8.0, and this program needs 0.8.0",
		Remedy: "upgrade the nodes one at a time, then the servers, then clients and gates",
	}
}
