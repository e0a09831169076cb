package tally

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A Vote is for the open request for a version's approval. Version and Environment are required.
type Vote struct {
	Version     string // MODEL/VERSION
	Environment string
	// Request is the EventHash of the request that was reviewed. Without it, the vote is for the
	// request that is open now.
	Request Hash
	Comment string // goes to the document store
}

// Approve records a vote, as "tally approve" does. It does not let the version run;
// [Writer.Promote] does. The error matches [ErrNotFound] if no request is open.
//
// With [Once], which needs the vote's Request, Approve returns the writer's earlier vote for that
// request, even if the request has ended. If the vote was withdrawn, the error matches [ErrConflict].
func (w *Writer) Approve(ctx context.Context, v Vote, opts ...WriteOption) (Result, error) {
	subject, environment, err := versionAndEnvironment(v.Version, v.Environment)
	if err != nil {
		return Result{}, err
	}
	var chosen draft
	for _, opt := range opts {
		if err := opt(&chosen); err != nil {
			return Result{}, err
		}
	}
	if !chosen.once {
		return w.vote(ctx, subject, environment, v, opts)
	}
	if v.Request == (Hash{}) {
		return Result{}, errorf(ErrInvalid, "the option Once needs the Request of the vote")
	}
	if found, err := w.findVote(ctx, subject, environment, v.Request); found.Repeated || err != nil {
		return found, err
	}
	result, err := w.vote(ctx, subject, environment, v, append(slices.Clip(opts), func(d *draft) error {
		d.once = false
		return nil
	}))
	if err != nil { // perhaps because a replica was first
		if found, _ := w.findVote(ctx, subject, environment, v.Request); found.Repeated {
			return found, nil
		}
	}
	return result, err
}

// findVote returns the writer's newest vote for the request, or the zero value.
func (w *Writer) findVote(ctx context.Context, subject, environment string, request Hash) (Result, error) {
	var newest *proven
	for p, err := range w.client.search(ctx, subject, "approval.granted", func(r Record) bool {
		vote := r.Event.GetApprovalGranted()
		return r.Event.Actor == w.actor && vote.GetEnvironment() == environment && bytes.Equal(vote.GetRequest(), request[:])
	}) {
		if err != nil {
			return Result{}, err
		}
		newest = &p
	}
	if newest == nil {
		return Result{}, nil
	}
	for p, err := range w.client.search(ctx, subject, "approval.withdrawn", func(r Record) bool {
		return bytes.Equal(r.Event.GetApprovalWithdrawn().GetWithdrawn(), newest.EventHash[:])
	}) {
		if err == nil {
			err = errorf(ErrConflict, "record %d withdrew the vote of record %d; to vote again, omit Once", p.Index, newest.Index)
		}
		return Result{}, err
	}
	p, err := w.client.awaitWitnesses(ctx, *newest)
	if err != nil {
		return Result{}, err
	}
	return Result{Record: p.Record, Proof: p.proof, Repeated: true}, nil
}

func (w *Writer) vote(ctx context.Context, subject, environment string, v Vote, opts []WriteOption) (Result, error) {
	suggested, err := w.suggest(ctx, "approve", stepOptions(subject, environment, v.Request), nil)
	if err != nil {
		return Result{}, err
	}
	hash := suggested.event.GetApprovalGranted().GetRequest()
	request, err := w.client.verifyRequest(ctx, subject, environment, v.Request, hash)
	if err != nil {
		return Result{}, err
	}
	d := commented(subject, v.Comment)
	d.note(suggested.Notes...)
	d.event.Payload = &tallypb.Event_ApprovalGranted{ApprovalGranted: &tallypb.ApprovalGranted{
		Environment:  environment,
		ManifestRoot: request.ManifestRoot,
		FromStage:    "registered",
		ToStage:      "approved",
		PolicyDigest: request.PolicyDigest,
		Request:      hash,
	}}
	return w.record(ctx, d, opts)
}

// A Promotion completes a version's approval. Version and Environment are required.
type Promotion struct {
	Version     string // MODEL/VERSION
	Environment string
	Request     Hash   // the EventHash of the request to complete; by default the open one
	Recipe      string // approve by this recipe, without a request
	Comment     string // goes to the document store
}

// Promote records a promotion, as "tally promote" does, after which the version may run.
//
// The server selects the request, its votes and the policy. Before signing, Promote verifies that
// the log has each of them, for this version and environment. The ledger decides whether they
// are current and sufficient.
//
// With [Once], Promote returns the writer's earlier promotion if no further request is open and
// a check of the version gives a verified yes.
func (w *Writer) Promote(ctx context.Context, p Promotion, opts ...WriteOption) (Result, error) {
	subject, environment, err := versionAndEnvironment(p.Version, p.Environment)
	if err != nil {
		return Result{}, err
	}
	p.Version, p.Environment, p.Recipe = subject, environment, strings.TrimPrefix(p.Recipe, "recipe/")
	var chosen draft
	for _, opt := range opts {
		if err := opt(&chosen); err != nil {
			return Result{}, err
		}
	}
	draftedMs := w.nowMs() // the lookups can last as long as an outage
	d, err := w.draftPromotion(ctx, p)
	if err != nil {
		return Result{}, err
	}
	d.event.ClaimedTimeMs = draftedMs
	if !chosen.once {
		return w.record(ctx, d, opts)
	}
	d.byPromote = true
	payload := d.event.GetStageTransitioned()
	if found, err := w.findPromotion(ctx, subject, payload); found.Repeated || err != nil {
		return found, err
	}
	if len(payload.Request) == 0 { // the others cannot be late
		wanted, ledger := proto.CloneOf(d.event), w.client.trust.LedgerID()
		wanted.Schema, wanted.LedgerId, wanted.Actor = 1, ledger[:], w.actor
		if err := w.client.checkNotLate(ctx, wanted); err != nil {
			return Result{}, err
		}
	}
	result, err := w.record(ctx, d, opts)
	if errors.Is(err, ErrDenied) { // perhaps because a replica was first
		if found, _ := w.findPromotion(ctx, subject, payload); found.Repeated {
			return found, nil
		}
	}
	return result, err
}

// sendPromotionOnce gives the promotion the id that concurrent attempts share, so that those that
// lose leave no denial in the log.
func (w *Writer) sendPromotionOnce(ctx context.Context, d *draft) (Result, error) {
	if len(d.event.EventId) > 0 {
		return w.send(ctx, d, w.stamp(d.event))
	}
	for race := 1; ; race++ {
		// The id is chosen first, so an attempt that the search misses has taken that id.
		event, _, err := w.stampShared(ctx, d.event)
		if err != nil {
			return Result{}, err
		}
		if found, err := w.findPromotion(ctx, event.Subject, event.GetStageTransitioned()); found.Repeated || err != nil {
			return found, err
		}
		result, err := w.send(ctx, d, event)
		if httpStatus(err) != http.StatusConflict || race == maxRaces {
			return result, err
		}
	}
}

func (w *Writer) draftPromotion(ctx context.Context, p Promotion) (*draft, error) {
	version, artifact, err := w.client.lookupVersion(ctx, p.Version)
	if err != nil {
		return nil, err
	}
	d := commented(p.Version, p.Comment)
	// The head is read first, so that the ledger denies a promotion that another has overtaken.
	if d.event.ExpectedHead, err = w.client.head(ctx, p.Version); err != nil {
		return nil, err
	}
	options := stepOptions(p.Version, p.Environment, p.Request)
	options["recipe"] = p.Recipe
	suggested, err := w.suggest(ctx, "promote", options, nil)
	if err != nil {
		return nil, err
	}
	d.note(suggested.Notes...)
	chosen := suggested.event.GetStageTransitioned()
	payload := &tallypb.StageTransitioned{
		Environment:  p.Environment,
		ManifestRoot: artifact.ManifestRoot,
		FromStage:    "registered",
		ToStage:      "approved",
		Request:      chosen.GetRequest(),
		PolicyDigest: chosen.GetPolicyDigest(),
		Recipe:       p.Recipe,
	}
	d.event.Payload = &tallypb.Event_StageTransitioned{StageTransitioned: payload}
	if len(payload.Request) > 0 || !p.Request.IsZero() {
		if _, err := w.client.verifyRequest(ctx, p.Version, p.Environment, p.Request, payload.Request); err != nil {
			return nil, err
		}
	}
	if !bytes.Equal(payload.PolicyDigest, version.Raw.GetEvent().GetDecision().GetPolicyDigest()) {
		if err := w.client.verifyPolicy(ctx, payload.PolicyDigest); err != nil {
			return nil, err
		}
	}
	payload.Approvals, err = w.client.verifyVotes(ctx, p.Version, p.Environment, chosen.GetApprovals())
	return d, err
}

// findPromotion returns the promotion in force with Repeated set if it is the wanted one, and
// otherwise a zero Result.
func (w *Writer) findPromotion(ctx context.Context, subject string, wanted *tallypb.StageTransitioned) (Result, error) {
	latest, err := w.client.latestPromotion(ctx, subject, wanted.Environment)
	recorded := latest.Event.GetStageTransitioned()
	if err != nil || recorded == nil || latest.Event.Actor != w.actor || recorded.Recipe != wanted.Recipe ||
		len(wanted.Request) > 0 && !bytes.Equal(wanted.Request, recorded.Request) {
		return Result{}, err
	}
	answer, err := w.client.Check(ctx, Question{Version: subject, Environment: wanted.Environment, NoFiles: true})
	// A policy without votes would allow the promotion, and so undo the withdrawal.
	if errors.Is(err, ErrNotApproved) && answer.Reason == "not_approved" && len(wanted.Request) == 0 {
		return Result{}, errorf(ErrDenied, "record %d has the same promotion, but that approval was withdrawn; "+
			"to approve the version again, omit Once", latest.Index)
	}
	if errors.Is(err, ErrMayNotRun) {
		return Result{}, nil
	}
	if err == nil {
		latest, err = w.client.awaitWitnesses(ctx, latest)
	}
	if err != nil {
		return Result{}, err
	}
	return Result{Record: latest.Record, Proof: latest.proof, Repeated: true}, nil
}

// latestPromotion returns a zero value if the version was never promoted in the environment.
func (c *Client) latestPromotion(ctx context.Context, subject, environment string) (latest proven, err error) {
	matches := func(r Record) bool { return r.Event.GetStageTransitioned().GetEnvironment() == environment }
	for p, err := range c.search(ctx, subject, "stage.transitioned", matches) {
		if err != nil {
			return proven{}, err
		}
		if p.Index > latest.Index {
			latest = p
		}
	}
	return latest, nil
}

// verifyRequest returns the verified request that the server suggests. It must be the wanted
// one, unless that is zero.
func (c *Client) verifyRequest(ctx context.Context, subject, environment string, wanted Hash, suggested []byte) (*tallypb.ApprovalRequested, error) {
	matches := func(r Record) bool {
		return bytes.Equal(r.EventHash[:], suggested) && (wanted.IsZero() || r.EventHash == wanted) &&
			r.Event.GetApprovalRequested().GetEnvironment() == environment
	}
	for p, err := range c.search(ctx, subject, "approval.requested", matches) {
		return p.Event.GetApprovalRequested(), err
	}
	return nil, errorf(ErrMismatch, "the server names %.32x, which is not the wanted request for %s in %s; nothing was signed", suggested, subject, environment)
}

// verifyVotes checks that the hashes are those of votes for the version in the environment, and
// returns them as a sorted set.
func (c *Client) verifyVotes(ctx context.Context, subject, environment string, hashes [][]byte) ([][]byte, error) {
	missing := map[Hash]bool{}
	for _, hash := range hashes {
		missing[asHash(hash)] = true
	}
	matches := func(r Record) bool {
		return missing[r.EventHash] && r.Event.GetApprovalGranted().GetEnvironment() == environment
	}
	var verified [][]byte
	for vote, err := range c.search(ctx, subject, "approval.granted", matches) {
		if err != nil {
			return nil, err
		}
		delete(missing, vote.EventHash)
		verified = append(verified, vote.EventHash[:])
	}
	if len(missing) > 0 {
		return nil, errorf(ErrMismatch, "the server lists votes for %s in %s that the log does not have; nothing was signed", subject, environment)
	}
	slices.SortFunc(verified, bytes.Compare)
	return verified, nil
}

func stepOptions(subject, environment string, request Hash) map[string]string {
	options := map[string]string{"version": subject, "environment": environment}
	if !request.IsZero() {
		options["request"] = request.String()
	}
	return options
}

// versionAndEnvironment returns a version's subject and an environment's bare name.
func versionAndEnvironment(version, environment string) (string, string, error) {
	subject, err := versionSubject(version)
	if err == nil && environment == "" {
		err = errorf(ErrInvalid, "the call about %s needs Environment", subject)
	}
	return subject, strings.TrimPrefix(environment, "environment/"), err
}
