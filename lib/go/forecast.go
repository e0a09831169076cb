package tally

import (
	"cmp"
	"fmt"
	"time"
)

// A Forecast is the server's dry run of an event, made just before the event is signed. It is
// unverified, and another event may be recorded first.
type Forecast struct {
	// Known is false if no dry run has succeeded, or if [Once] found the event. The other fields
	// then say nothing.
	Known bool `json:"known"`
	// Allowed reports that the rules would allow the event. Otherwise FailedRules has the rules
	// that deny it, and Precondition tells whether they are all preconditions.
	Allowed      bool         `json:"allowed"`
	FailedRules  []FailedRule `json:"failed_rules"`
	Precondition bool         `json:"precondition"`
	// Why gives the facts behind the decision, such as a missed threshold. It may be empty.
	Why string `json:"why"`
	// ChangesApproved reports that the event changes the inputs or the risk tier of another
	// version that is approved, even one that is not serving. The notes name that version.
	ChangesApproved bool    `json:"changes_approved"`
	Effects         Effects `json:"effects"`

	// Miss is "failure" if a missed threshold makes the result a failed evaluation, "breach" if one
	// makes a monitoring report a breach, and otherwise "none".
	Miss string `json:"miss"`
	// MissOfApproval reports that the threshold is one of a current approval, and not of the policy.
	MissOfApproval bool `json:"miss_of_approval"`
	// Remarks are those of the notes that the dry run gave, with their facts.
	Remarks []Remark `json:"remark_facts"`
	// Late is nil unless the event fails the rule late_event.
	Late *Late `json:"late,omitempty"`
}

// Late has the times for which the rule late_event denies an event, in milliseconds since 1970.
type Late struct {
	// ClaimedTimeMs is the time that the event states, or 0 if it states none.
	ClaimedTimeMs uint64 `json:"claimed_time_ms"`
	// RestrictionTimeMs is the time of the restriction that the event could undo.
	RestrictionTimeMs uint64 `json:"restriction_time_ms"`
	// RestrictionIndex is the record of that restriction.
	RestrictionIndex uint64 `json:"restriction_index"`
}

const missFailure = "failure"

// A Remark says how an event may miss its purpose, or what else it changes.
type Remark struct {
	// Kind is "advice", "wait", "requirement", or for a change "claim_change", "approval_change",
	// "request_change" or "unlisted_changes". Later releases may add kinds.
	Kind string `json:"kind"`
	Text string `json:"text"` // for people
	// Stops reports that the change ends or shortens a yes, ends a request, or may do so.
	Stops       bool   `json:"stops"`
	Subject     string `json:"subject"`     // that the change concerns, or empty
	Environment string `json:"environment"` // likewise
}

// Effects are what an event changes for the artifacts that are serving.
type Effects struct {
	// Known is false if the event may have any effects.
	Known bool `json:"known"`
	// Complete is false if the effects are unknown, or if there may be more than Total.
	Complete bool `json:"complete"`
	// Total counts the effects, including UnseenTotal. Refused counts the serving artifacts that
	// get a new no.
	Total   int `json:"total"`
	Refused int `json:"refused"`
	// Items has at most 256 effects. Those with a new no come first.
	Items []Effect `json:"items"`
	// Unseen has at most 256 of the UnseenTotal stops of what may be running unseen.
	Unseen      []UnseenStop `json:"unseen"`
	UnseenTotal int          `json:"unseen_total"`
	// UnseenUnknown is true if the node is too old to search for such stops.
	UnseenUnknown bool `json:"unseen_unknown"`
}

// An UnseenStop is a stop of something that may be running, although no record shows that.
type UnseenStop struct {
	// Subject is a version whose yes ends, or the principal of a gate that loses its key.
	Subject     string    `json:"subject"`
	Environment string    `json:"environment"` // of the version
	Endpoint    string    `json:"endpoint"`    // of the gate, or empty
	From        time.Time `json:"from"`        // when the yes ends; zero if the stop is immediate
	Text        string    `json:"text"`        // for people
}

// None reports whether the event is known to have no effects. Unknown effects have no Items either.
func (e Effects) None() bool { return e.Complete && e.Total == 0 && !e.UnseenUnknown }

// An Effect is what an event does to one artifact at an endpoint or behind an alias.
type Effect struct {
	Kind        string `json:"effect"`   // "changes" its answer, or "stops" or "starts" serving
	How         string `json:"how"`      // "live", "rollout", "observed" or "alias"
	Endpoint    string `json:"endpoint"` // its subject; empty for an alias
	Deployment  string `json:"deployment"`
	Replica     string `json:"replica"` // of an observation
	Alias       string `json:"alias"`
	Environment string `json:"environment"`
	Version     string `json:"version"` // empty for an observation
	Root        Hash   `json:"manifest_root"`

	// Before is nil if the artifact starts serving, and After is nil if it stops serving.
	Before *EffectAnswer `json:"before"`
	After  *EffectAnswer `json:"after"`
	// From is the time at which a delayed policy causes the effect, or else zero.
	From time.Time `json:"from"`
}

// An EffectAnswer is the unverified answer of a check, without or with an event.
type EffectAnswer struct {
	MayRun  bool   `json:"may_run"`
	Reason  string `json:"reason"` // such as "not_approved"
	Why     string `json:"why"`
	Warning string `json:"warning"`        // all warnings as one text
	Cause   Cause  `json:"cause,omitzero"` // of a no
}

// Refused reports whether a yes becomes a no, or the artifact starts serving with a no.
func (e Effect) Refused() bool {
	return e.After != nil && !e.After.MayRun && (e.Before == nil || e.Before.MayRun)
}

// String describes the effect in one line.
func (e Effect) String() string {
	place := e.How + " at " + e.Endpoint
	if e.How == "alias" {
		place = "alias " + e.Alias
	}
	text := fmt.Sprintf("%s (%s)", cmp.Or(e.Version, e.Root.String()), place)
	if !e.From.IsZero() {
		text = "from " + e.From.UTC().Format(time.RFC3339) + ", " + text
	}
	switch {
	case e.After == nil:
		return text + " stops serving"
	case !e.After.MayRun:
		return fmt.Sprintf("%s must not run in %s: %s", text, e.Environment, e.After.Why)
	case e.After.Warning != "":
		return fmt.Sprintf("%s may run in %s: %s; but %s", text, e.Environment, e.After.Why, e.After.Warning)
	}
	return fmt.Sprintf("%s may run in %s: %s", text, e.Environment, e.After.Why)
}
