package tally

import (
	"cmp"
	"errors"
	"fmt"
)

// A Code classifies an error. Its value is the exit status that the tally command has
// for the same cause. Test for a code with [errors.Is].
type Code int

// These are the codes of docs/reference/exit-codes.md.
const (
	ErrInvalid     Code = 1
	ErrMalformed   Code = 2
	ErrProof       Code = 3
	ErrSignature   Code = 4
	ErrSplitView   Code = 5
	ErrCorrupt     Code = 6
	ErrNotFound    Code = 7
	ErrNotLeader   Code = 8
	ErrBusy        Code = 9
	ErrTimeout     Code = 10
	ErrIO          Code = 11
	ErrNoMemory    Code = 12
	ErrConflict    Code = 13
	ErrQuorum      Code = 14
	ErrMismatch    Code = 15
	ErrDenied      Code = 16
	ErrStale       Code = 17
	ErrUnknownKey  Code = 18
	ErrWrongLedger Code = 19
	ErrNotApproved Code = 20
	ErrRevoked     Code = 21
	ErrBlocked     Code = 22
	ErrAbsent      Code = 23
	ErrTooLarge    Code = 24
	ErrSigners     Code = 25
	ErrLevel       Code = 26
	ErrWithdrawn   Code = 27
	ErrFailed      Code = 28
	ErrInDoubt     Code = 29
	ErrWarning     Code = 30
	ErrLost        Code = 31
	ErrAccess      Code = 32
	ErrFault       Code = 33
)

// ErrMayNotRun matches every error that is a check's answer of no, such as [ErrRevoked]
// or [ErrAbsent]. It does not match a check that failed to get an answer.
var ErrMayNotRun = errors.New("tally: the artifact may not run")

var codeTexts = map[Code]string{
	ErrInvalid:     "an argument or input is invalid",
	ErrMalformed:   "a file or message cannot be decoded",
	ErrProof:       "a proof is missing or does not verify",
	ErrSignature:   "a signature does not verify, or no trusted key has signed",
	ErrSplitView:   "two views of the log contradict each other",
	ErrCorrupt:     "stored data is corrupt",
	ErrNotFound:    "the object does not exist",
	ErrNotLeader:   "the node is not the leader",
	ErrBusy:        "a resource is busy or at its limit",
	ErrTimeout:     "the request timed out",
	ErrIO:          "a file, the network or a server failed",
	ErrNoMemory:    "memory ran out",
	ErrConflict:    "the request conflicts with something that exists",
	ErrQuorum:      "there are too few cosignatures",
	ErrMismatch:    "an artifact, key or record differs from the expected one",
	ErrDenied:      "the rules deny the event",
	ErrStale:       "a proof or trust file is out of date",
	ErrUnknownKey:  "the key is not enrolled",
	ErrWrongLedger: "the data belongs to another ledger",
	ErrNotApproved: "the artifact has no valid approval",
	ErrRevoked:     "the artifact is revoked",
	ErrBlocked:     "the artifact is quarantined or rolled back, or an input is revoked or quarantined",
	ErrAbsent:      "the artifact is not registered as a version",
	ErrTooLarge:    "a size limit is exceeded",
	ErrSigners:     "a signature is missing or not accepted",
	ErrLevel:       "a program or the feature level is too old",
	ErrWithdrawn:   "the artifact's training data is withdrawn or quarantined",
	ErrFailed:      "an evaluation failed, or its result is no longer valid",
	ErrInDoubt:     "the approval depends on a compromised key",
	ErrWarning:     "a strict check found a warning",
	ErrLost:        "a disaster recovery lost the record",
	ErrAccess:      "the server refused access",
	ErrFault:       "the rules failed on the request",
}

// Error describes the code.
func (c Code) Error() string {
	return "tally: " + cmp.Or(codeTexts[c], fmt.Sprintf("error %d", int(c)))
}

// Is makes the codes of a no match [ErrMayNotRun].
func (c Code) Is(target error) bool {
	switch c {
	case ErrNotApproved, ErrRevoked, ErrBlocked, ErrAbsent,
		ErrWithdrawn, ErrFailed, ErrInDoubt, ErrWarning:
		return target == ErrMayNotRun
	}
	return false
}

// An Error is a [Code] with its details.
type Error struct {
	Code Code `json:"code"`
	// HTTPStatus is not zero if the server reported the error, which is then unverified.
	HTTPStatus int `json:"status"`
	// Detail and Remedy are for people, and their wording may change.
	Detail string `json:"detail"`
	Remedy string `json:"remedy"`
	// FailedRules lists the rules that denied an event.
	FailedRules []FailedRule `json:"failed_rules"`
	// Cause is the cause of the no, if the error matches [ErrMayNotRun].
	Cause Cause `json:"cause,omitzero"`

	wrapped error
}

// A FailedRule is a rule of docs/spec/rules.md that denied an event.
type FailedRule struct {
	ID     int    `json:"id"`
	Name   string `json:"name"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// Error returns the cause and any remedy.
func (e *Error) Error() string {
	switch {
	case e.Detail == "":
		return e.Code.Error()
	case e.Remedy == "":
		return "tally: " + e.Detail
	}
	return "tally: " + e.Detail + "; " + e.Remedy
}

// Unwrap returns the code and any underlying error, such as [context.Canceled].
func (e *Error) Unwrap() []error {
	if e.wrapped == nil {
		return []error{e.Code}
	}
	return []error{e.Code, e.wrapped}
}

// errorf returns an *Error. The format may have one %w.
func errorf(code Code, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Detail: err.Error(), wrapped: errors.Unwrap(err)}
}
