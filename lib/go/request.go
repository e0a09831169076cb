package tally

import (
	"bytes"
	"context"
	"crypto/sha256"
	"net/http"
	"slices"
	"strings"
	"time"

	"tally.example/tally.git/lib/go/tallypb"
)

// An ApprovalRequest asks for the approval of a version. Version and Environment are required.
type ApprovalRequest struct {
	Version     string // MODEL/VERSION
	Environment string
	Reason      string    // goes to the document store, where approvers read it
	Change      string    // the id of the change request that the version implements
	Expires     time.Time // the zero value means never
}

// RequestApproval records a request for approval, which is bound to the version's artifact, its
// current results and the policy in force.
//
// The server selects the results and the policy. Before signing, RequestApproval verifies that
// the log has each result, for this artifact or a copy, and that policy. The ledger decides
// whether they are current.
//
// With [Once], RequestApproval returns the writer's earlier request for the version and environment
// if the server reports it as open or approved. If it was rejected or withdrawn, the error matches
// [ErrConflict]. A request that has expired is made again.
func (w *Writer) RequestApproval(ctx context.Context, r ApprovalRequest, opts ...WriteOption) (Result, error) {
	var chosen draft
	for _, opt := range opts {
		if err := opt(&chosen); err != nil {
			return Result{}, err
		}
	}
	for race := 1; ; race++ {
		d, recorded, err := w.draftRequest(ctx, r, chosen.once)
		if err != nil {
			return Result{}, err
		}
		if recorded != 0 {
			return w.findRequest(ctx, d.event, recorded)
		}
		result, err := w.record(ctx, d, append(slices.Clip(opts), func(d *draft) error {
			d.once = false
			return nil
		}))
		if !chosen.once || httpStatus(err) != http.StatusConflict || race == maxRaces {
			return result, err
		}
	}
}

// findRequest verifies that the record has the writer's request for the wanted version and environment.
func (w *Writer) findRequest(ctx context.Context, wanted *tallypb.Event, index uint64) (Result, error) {
	matches := func(r Record) bool {
		return r.Index == index && r.Event.Actor == w.actor &&
			r.Event.GetApprovalRequested().GetEnvironment() == wanted.GetApprovalRequested().GetEnvironment()
	}
	for p, err := range w.client.search(ctx, wanted.Subject, "approval.requested", matches) {
		if err == nil {
			p, err = w.client.awaitWitnesses(ctx, p)
		}
		if err != nil {
			return Result{}, err
		}
		return Result{Record: p.Record, Proof: p.proof, Repeated: true}, nil
	}
	return Result{}, errorf(ErrMismatch, "the server names record %d, which is not the wanted request for %s", index, wanted.Subject)
}

// draftRequest builds a request. With once, it has the id that concurrent attempts share. If the server
// has found the request instead, recorded is its index, and the draft has only its subject and environment.
func (w *Writer) draftRequest(ctx context.Context, r ApprovalRequest, once bool) (d *draft, recorded uint64, err error) {
	if !r.Expires.IsZero() && !r.Expires.After(w.client.now()) {
		return nil, 0, errorf(ErrInvalid, "the request's expiry %v is in the past", r.Expires)
	}
	version, artifact, err := w.client.lookupVersion(ctx, r.Version)
	if err != nil {
		return nil, 0, err
	}
	subject := version.Event.Subject
	environment := strings.TrimPrefix(r.Environment, "environment/")
	options := map[string]any{"version": subject, "environment": environment}
	if once {
		options["once"] = true
	}
	offer, err := w.suggestAt(ctx, "/v1/drafts", "request", options, nil)
	if err != nil {
		return nil, 0, err
	}
	suggested := offer.event.GetApprovalRequested()
	if suggested == nil {
		return nil, 0, errorf(ErrMalformed, "the server's draft is not a request for approval")
	}
	payload := &tallypb.ApprovalRequested{
		Environment:  environment,
		ManifestRoot: artifact.ManifestRoot,
		FromStage:    "registered",
		ToStage:      "approved",
		PolicyDigest: suggested.GetPolicyDigest(),
	}
	d = &draft{event: &tallypb.Event{Subject: subject, Payload: &tallypb.Event_ApprovalRequested{ApprovalRequested: payload}}}
	if once && offer.Recorded != 0 {
		return d, offer.Recorded, nil
	}
	if once {
		d.event.EventId = offer.event.EventId
	}
	if !bytes.Equal(payload.PolicyDigest, version.Raw.GetEvent().GetDecision().GetPolicyDigest()) {
		if err := w.client.verifyPolicy(ctx, payload.PolicyDigest); err != nil {
			return nil, 0, err
		}
	}
	if payload.Evidence, err = w.client.verifyEvidence(ctx, subject, artifact, suggested.GetEvidence()); err != nil {
		return nil, 0, err
	}
	if !r.Expires.IsZero() {
		payload.ExpiresMs = uint64(r.Expires.UnixMilli())
	}
	d.note(offer.Notes...)
	if r.Reason != "" {
		d.documents = []document{{kind: "reason", content: []byte(r.Reason)}}
	}
	if r.Change != "" {
		change, err := w.client.Lookup(ctx, withPrefix("request/", r.Change))
		if err != nil {
			return nil, 0, err
		}
		if model := change.Event.GetChangeRequested().GetModel(); !strings.HasPrefix(subject, model+"/") {
			return nil, 0, errorf(ErrInvalid, "%s is about %s, which is not the model of %s", change.Event.Subject, model, subject)
		}
		d.event.Refs = []*tallypb.Ref{{Rel: tallypb.Rel_REL_CAUSED_BY, EventHash: change.EventHash[:]}}
	}
	return d, 0, nil
}

// verifyPolicy checks that the log has a policy with the digest.
func (c *Client) verifyPolicy(ctx context.Context, digest []byte) error {
	matches := func(r Record) bool {
		actual := sha256.Sum256(r.Event.GetPolicyPublished().GetPolicy())
		return bytes.Equal(actual[:], digest)
	}
	for _, err := range c.search(ctx, "", "policy.published", matches) {
		return err
	}
	return errorf(ErrMismatch, "the server names the policy %.32x, which the log does not have; nothing was signed", digest)
}

// verifyEvidence checks that the hashes are those of results for the version or a copy of its
// artifact, and returns them as a sorted set.
func (c *Client) verifyEvidence(ctx context.Context, subject string, artifact *tallypb.Artifact, hashes [][]byte) ([][]byte, error) {
	missing := map[string]bool{}
	for _, hash := range hashes {
		missing[string(hash)] = true
	}
	isMissing := func(r Record) bool { return missing[string(r.EventHash[:])] }
	var verified [][]byte
	for _, scope := range []string{subject, ""} {
		for _, eventType := range []string{"evaluation.recorded", "risk.assessed", "attestation.attached"} {
			if len(missing) == 0 {
				break
			}
			for result, err := range c.search(ctx, scope, eventType, isMissing) {
				if err == nil && result.Event.Subject != subject {
					err = c.verifyCopy(ctx, result.Event.Subject, artifact)
				}
				if err != nil {
					return nil, err
				}
				verified = append(verified, result.EventHash[:])
				if delete(missing, string(result.EventHash[:])); len(missing) == 0 {
					break
				}
			}
		}
	}
	if len(missing) > 0 {
		return nil, errorf(ErrMismatch, "the server lists results for %s that the log does not have; nothing was signed", subject)
	}
	slices.SortFunc(verified, bytes.Compare)
	return verified, nil
}

// verifyCopy checks that a subject's artifact shares its root or another digest with artifact.
func (c *Client) verifyCopy(ctx context.Context, subject string, artifact *tallypb.Artifact) error {
	record, err := c.Lookup(ctx, subject)
	if err != nil {
		return err
	}
	isShared := func(a *tallypb.Alias) bool {
		return slices.ContainsFunc(artifact.Aliases, func(b *tallypb.Alias) bool { return bytes.Equal(a.Digest, b.Digest) })
	}
	for _, other := range record.Event.Artifacts {
		if bytes.Equal(other.ManifestRoot, artifact.ManifestRoot) || slices.ContainsFunc(other.Aliases, isShared) {
			return nil
		}
	}
	return errorf(ErrMismatch, "the server lists a result of %s, which is another artifact; nothing was signed", subject)
}
