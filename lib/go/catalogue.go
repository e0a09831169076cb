package tally

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"strings"

	"tally.example/tally.git/lib/go/internal/verifier"
	"tally.example/tally.git/lib/go/tallypb"
)

// ManifestRoot returns the manifest root that a registration records for a folder, or for a data
// set or GGUF model that is one file. It needs no server. Like a registration, it ignores the
// files that other programs leave in a folder.
func ManifestRoot(ctx context.Context, dir string) (Hash, error) {
	root, _, err := listFolder(ctx, dir)
	return root, err
}

// listFolder also returns the files, in the form that the server takes. It does not inspect them.
func listFolder(ctx context.Context, dir string) (Hash, json.RawMessage, error) {
	dir, err := verifier.Path(dir)
	if err != nil {
		return Hash{}, nil, pathError("the folder", err)
	}
	var out struct {
		Root  Hash `json:"manifest_root"`
		Files json.RawMessage
	}
	err = runVerifier(ctx, verifier.Call{Args: []string{"root", dir}, Host: true}, &out)
	return out.Root, out.Files, err
}

// A Model is a series of versions. Model, Owner and RiskTier are required.
type Model struct {
	Model    string // the name in the ledger, such as "scorer"
	Name     string // for people; Model by default
	Owner    string // a principal
	RiskTier tallypb.RiskTier
}

// CreateModel records a model, as "tally model create" does.
func (w *Writer) CreateModel(ctx context.Context, m Model, opts ...WriteOption) (Result, error) {
	subject, err := subjectOf("model", m.Model)
	if err != nil {
		return Result{}, err
	}
	if m.Owner == "" || m.RiskTier == tallypb.RiskTier_RISK_TIER_UNSPECIFIED {
		return Result{}, errorf(ErrInvalid, "%s needs Owner and RiskTier", subject)
	}
	return w.record(ctx, &draft{event: &tallypb.Event{
		Subject: subject,
		Payload: &tallypb.Event_ModelCreated{ModelCreated: &tallypb.ModelCreated{
			Name:     cmp.Or(m.Name, path.Base(subject)),
			Owner:    withPrefix("principal/", m.Owner),
			RiskTier: m.RiskTier,
		}},
	}}, opts)
}

// A BaseRegistration describes a new base model. Base and Dir are required.
type BaseRegistration struct {
	Base string // the name in the ledger, such as "tiny-llama"
	Dir  string // the folder or GGUF file

	HubID    string   // ORG/NAME, or ORG/NAME@REVISION
	Source   string   // where the model was obtained
	Licence  string   // an SPDX identifier or expression
	Withhold []string // patterns of files whose text stays out of the document store
}

// RegisterBase records a base model, with the facts and documents of "tally base register".
func (w *Writer) RegisterBase(ctx context.Context, b BaseRegistration, opts ...WriteOption) (Result, error) {
	subject, err := baseSubject(b.Base)
	if err != nil {
		return Result{}, err
	}
	if b.Dir == "" {
		return Result{}, errorf(ErrInvalid, "the registration of %s needs Dir", subject)
	}
	d, _, err := w.describe(ctx, b.Dir, append(Registration{Withhold: b.Withhold}.options(), "--describe=base"))
	if err != nil {
		return Result{}, err
	}
	name, revision, _ := strings.Cut(b.HubID, "@")
	d.event.Subject = subject
	d.event.Payload = &tallypb.Event_BaseModelRegistered{BaseModelRegistered: &tallypb.BaseModelRegistered{
		Name:     cmp.Or(name, path.Base(subject)),
		Source:   b.Source,
		Revision: revision,
		Licence:  b.Licence,
	}}
	return w.record(ctx, d, opts)
}
