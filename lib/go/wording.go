package tally

import (
	"net/http"
	"strings"
)

// This file has every search for the wording of a message. Each concerns a released server, which
// has no field for the fact, and whose texts can no longer change.

// saysMissFails reports whether the Why of a dry run says that a result counts as a failure. The
// phrase is that of lib/formats/event/miss_phrases.h.
func saysMissFails(why string) bool {
	return strings.Contains(why, "as a failed evaluation")
}

// saysAcceptIsUnknown reports whether a server before release 0.7.0 has refused a request for its
// member "accept".
func saysAcceptIsUnknown(err error) bool {
	return httpStatus(err) == http.StatusBadRequest && strings.Contains(err.Error(), "has no member 'accept'")
}
