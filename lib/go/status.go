package tally

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"tally.example/tally.git/lib/go/internal/verifier"
)

// A Question asks whether an artifact may run. It needs exactly one of Environment and
// Endpoint, and either Dir, Root, or an explicit request for an answer without files:
// NoFiles or AnyPrompt.
type Question struct {
	Environment string // such as "production"
	Endpoint    string // such as "chat"; a yes has a warning if the artifact is not deployed there

	// Dir is the artifact's folder or GGUF file, and Root is its manifest root. Set at
	// most one. Only a check with Dir can detect a registration that misdescribes the files.
	Dir  string
	Root Hash

	// NoFiles replaces Dir and Root. It asks about the artifact that is registered as
	// Version, or about Hosted without prompts. A yes says nothing about any local files.
	NoFiles bool

	// Version, such as "scorer/1", accepts only an approval as that version.
	Version string
	// Model accepts only an approval as a version of that model.
	Model string

	// BaseDir or BaseRoot is the base model that will be loaded. Set one of them for an
	// adapter, because an approval covers only one base. Without them, [Client.Watch] checks
	// the base that the adapter in Dir names, and [Client.Check] checks none.
	BaseDir  string
	BaseRoot Hash
	// AnyBase lets [Client.Watch] follow an adapter without checking a base. The yes then says
	// nothing about the base that is loaded.
	AnyBase bool

	// Hosted is a model that runs at a provider, as "PROVIDER:ID". Dir or Root then gives
	// its prompts, if it has any. AnyPrompt instead accepts any approved prompts.
	Hosted    string
	AnyPrompt bool

	// Strict turns a yes with a warning into a no.
	Strict bool
}

// An Answer says whether an artifact may run. The zero value is a no, and so is every
// answer that was built or decoded outside this package.
type Answer struct {
	// Verified reports that Proof shows this answer. It is true for every yes. A no needs
	// no proof, so its other fields may be only the server's claims.
	Verified bool   `json:"verified"`
	Reason   string `json:"reason"`         // the name of the reason for a no, such as "revoked"
	Why      string `json:"why"`            // the answer, for people
	Cause    Cause  `json:"cause,omitzero"` // of a no

	Environment string    `json:"environment"`
	Version     string    `json:"version"` // such as "model/scorer/version/1"
	Root        Hash      `json:"manifest_root"`
	Base        Input     `json:"base,omitzero"`
	Inputs      []Input   `json:"inputs"`
	Approvers   []string  `json:"approvers"` // such as "principal/bob"
	Warnings    []Warning `json:"warnings"`

	AsOf       time.Time `json:"as_of,omitzero"`       // the time of the proof
	ValidUntil time.Time `json:"valid_until,omitzero"` // zero if the yes does not expire
	Proof      []byte    `json:"proof"`                // for [Trust.VerifyStatus]

	approved bool
}

// Approved reports whether the answer is a verified yes, as of a.AsOf.
func (a Answer) Approved() bool { return a.approved }

// An Input is a base model, data set or other artifact from which a version was built.
type Input struct {
	Subject string `json:"subject"`
	Root    Hash   `json:"manifest_root"`
}

// A Warning is a fact that prevents a yes only in a strict check.
type Warning struct {
	Type string `json:"type"` // such as "incident"
	Text string `json:"text"` // for people

	// These are zero if they do not apply.
	Record   uint64    `json:"index,omitzero"`    // the index of the record that causes the warning
	Subject  string    `json:"subject,omitzero"`  // of that record, such as "incident/17"
	Deadline time.Time `json:"deadline,omitzero"` // when the fact ends the approval
	Suite    string    `json:"suite,omitzero"`    // of the result that causes the warning
	RunsOn   string    `json:"runs_on,omitzero"`  // the weights through which it reaches an application
	Unmet    string    `json:"unmet,omitzero"`    // what the approval lacks under a stricter policy or tier, for people
}

// A Cause says what causes a no. Decide by its fields, because the texts of an answer can change.
// Fields that are unknown or do not apply are zero, and so is the whole Cause of a yes.
type Cause struct {
	// Kind is the answer's reason, or a kind that says more. A "not_approved" can have the kinds
	// "never_approved", "approval_withdrawn" and "other_version", and a "retired" the kind
	// "registration_retracted". A stop that a recovery of the ledger has lost has the kind
	// "lost_stop". Later releases may add kinds.
	Kind string `json:"kind"`
	// Record is the index of the record that causes the no, such as a revocation.
	Record uint64 `json:"record,omitzero"`
	// Subject is that of the record, such as "base/llama", or else the version that the cause is about.
	Subject  string    `json:"subject,omitzero"`
	Deadline time.Time `json:"deadline,omitzero"` // when the approval ended, if time has ended it
	Suite    string    `json:"suite,omitzero"`    // of the result that causes the no
}

// VerifyStatus answers a question from a saved status proof, as "tally verify" does.
// The proof comes from [Answer.Proof] or "tally check --out", for the same question.
// If that question had NoFiles without Hosted, replace NoFiles with [Answer.Root].
//
// A proof cannot show a later revocation, so one that is older than maxAge gives
// [ErrStale]. The answer is as of the proof, even if t has verified a later stop, so that a
// past approval can be audited. The results are otherwise those of [Client.Check].
func (t *Trust) VerifyStatus(ctx context.Context, proof []byte, q Question, maxAge time.Duration) (Answer, error) {
	if maxAge < time.Second {
		return Answer{}, errorf(ErrInvalid, "the maximum age %v is less than a second; give a duration such as time.Hour", maxAge)
	}
	if q.Dir == "" && q.Root.IsZero() && q.Hosted == "" {
		return Answer{}, errorf(ErrInvalid,
			"the question has no Dir, Root or Hosted, and only a server can look up a Version")
	}
	call, err := q.call("verify", "--json", "--proof="+proofPath,
		fmt.Sprintf("--max-age=%ds", maxAge/time.Second))
	if err != nil {
		return Answer{}, err
	}
	call.Files = map[string][]byte{"proof": proof}
	var out answerOutput
	err = t.run(ctx, call, &out)
	return out.answer(bytes.Clone(proof), err)
}

func (q Question) validate() error {
	hasFiles := q.Dir != "" || !q.Root.IsZero()
	switch {
	case (q.Environment == "") == (q.Endpoint == ""):
		return errorf(ErrInvalid, "the question needs exactly one of Environment and Endpoint")
	case q.Dir != "" && !q.Root.IsZero():
		return errorf(ErrInvalid, "the question has both Dir and Root; set only one")
	case !hasFiles && !q.NoFiles && !q.AnyPrompt:
		return errorf(ErrInvalid, "the question has an empty Dir and no Root; give the files that "+
			"will be loaded, or set NoFiles for an answer that says nothing about them")
	case q.NoFiles && hasFiles:
		return errorf(ErrInvalid, "the question has NoFiles, and also Dir or Root; set only one")
	case q.NoFiles && q.Version == "" && q.Hosted == "":
		return errorf(ErrInvalid, "the question has NoFiles, which requires Version or Hosted")
	case q.BaseDir != "" && !q.BaseRoot.IsZero():
		return errorf(ErrInvalid, "the question has both BaseDir and BaseRoot; set only one")
	case q.AnyPrompt && q.Hosted == "":
		return errorf(ErrInvalid, "the question has AnyPrompt, which requires Hosted")
	case strings.ContainsRune(q.Environment+q.Endpoint+q.Dir+q.Version+q.Model+q.BaseDir+q.Hosted, 0):
		return errorf(ErrInvalid, "the question contains a zero byte")
	}
	if q.Version != "" {
		if _, err := versionSubject(q.Version); err != nil {
			return err
		}
	}
	if q.BaseDir != "" {
		if _, err := os.Stat(q.BaseDir); errors.Is(err, os.ErrNotExist) {
			return errorf(ErrNotFound, "cannot find BaseDir: %w; give the base model's folder, and not its name or hub id", err)
		}
	}
	return nil
}

// call completes a command line of the module with the question.
func (q Question) call(args ...string) (verifier.Call, error) {
	err := q.validate()
	if err != nil {
		return verifier.Call{}, err
	}
	for _, path := range []*string{&q.Dir, &q.BaseDir} {
		if *path == "" {
			continue
		}
		if *path, err = verifier.Path(*path); err != nil {
			return verifier.Call{}, pathError("the model's files", err)
		}
	}
	args = append(args, "--trust="+trustPath)
	add := func(given bool, arg string) {
		if given {
			args = append(args, arg)
		}
	}
	add(q.Environment != "", "--environment="+q.Environment)
	add(q.Endpoint != "", "--endpoint="+q.Endpoint)
	add(!q.Root.IsZero(), "--root="+q.Root.String())
	add(q.Version != "", "--version="+q.Version)
	add(q.Model != "", "--model="+q.Model)
	add(q.BaseDir != "", "--base="+q.BaseDir)
	add(!q.BaseRoot.IsZero(), "--base="+q.BaseRoot.String())
	add(q.Hosted != "", "--hosted="+q.Hosted)
	add(q.AnyPrompt, "--any-prompt")
	add(q.Strict, "--strict")
	add(q.Dir != "", q.Dir)
	return verifier.Call{Args: args, Host: q.Dir != "" || q.BaseDir != ""}, nil
}

// answerOutput is what the module prints for a question.
type answerOutput struct {
	Answer
	Yes        bool     `json:"approved"`
	Unverified string   `json:"unverified"`
	ProofText  string   `json:"proof"`
	Seen       position `json:"seen"`
	Watch      watched  `json:"watch"`

	depends []mark // the keys on which a yes depends
}

// answer combines the module's output with its error. No other function makes a yes.
func (out *answerOutput) answer(proof []byte, err error) (Answer, error) {
	answer := out.Answer
	if answer.Verified {
		answer.Proof = proof
	}
	var code Code
	switch {
	case errors.Is(err, ErrMayNotRun) && errors.As(err, &code):
		detail := answer.Why
		var notes *Error // the faults of an unregistered folder
		if code == ErrAbsent && errors.As(err, &notes) && notes.Detail != "" {
			detail += "; " + notes.Detail
		}
		return answer, &Error{Code: code, Detail: detail, Cause: answer.Cause}
	case err != nil:
		return Answer{}, err
	case !out.Yes || !answer.Verified:
		return Answer{}, errorf(ErrLevel, "the yes is not verified: %s", out.Unverified)
	}
	answer.approved = true
	return answer, nil
}
