package tally

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"tally.example/tally.git/lib/go/tallypb"
)

// A lineage is what the verified registrations of a new version's inputs say about it.
type lineage struct {
	base    string
	kind    tallypb.VersionKind // only of prompts, whose files show none
	refs    []*tallypb.Ref
	options []string // for the module
}

func (c *Client) lineageOf(ctx context.Context, r Registration) (from lineage, err error) {
	names := slices.Clone(r.Merges)
	for _, name := range []string{r.Converts, r.Quantises} {
		if name != "" {
			names = append(names, name)
		}
	}
	switch {
	case r.Converts != "" && len(names) > 1:
		return lineage{}, errorf(ErrInvalid, "the field Converts names the only source of a version; if there are several, name them all in Merges")
	case r.PromptsFor == "":
		return c.lineageOfWeights(ctx, r, names)
	case len(names) > 0 || r.Base != "" || r.Run != "" || r.Kind != tallypb.VersionKind_VERSION_KIND_UNSPECIFIED:
		return lineage{}, errorf(ErrInvalid, "the field PromptsFor names the weights; omit Base, Merges, Quantises, Converts, Run and Kind")
	}
	return c.lineageOfPrompts(ctx, r)
}

func (c *Client) lineageOfWeights(ctx context.Context, r Registration, sources []string) (from lineage, err error) {
	from.options = []string{"--describe=version"}
	if r.Base != "" {
		if from.base, err = baseSubject(r.Base); err != nil {
			return lineage{}, err
		}
	}
	var merged []*tallypb.Ref
	for _, name := range sources {
		source, _, err := c.lookupVersion(ctx, name)
		if err != nil {
			return lineage{}, err
		}
		facts := source.Event.GetVersionRegistered()
		if r.Base == "" && from.base != "" && from.base != facts.BaseModel {
			return lineage{}, errorf(ErrInvalid, "the source versions have different bases, %s and %s; set Base", from.base, facts.BaseModel)
		}
		if r.Base == "" {
			from.base = facts.BaseModel
		}
		if r.Converts != "" {
			from.options = append(from.options, "--source-kind="+kindWord(facts.Kind))
		}
		if !slices.ContainsFunc(merged, func(ref *tallypb.Ref) bool { return Hash(ref.EventHash) == source.EventHash }) {
			merged = append(merged, &tallypb.Ref{Rel: tallypb.Rel_REL_MERGES, EventHash: source.EventHash[:]})
		}
	}
	if from.base == "" {
		return lineage{}, errorf(ErrInvalid, "the registration of %s needs Base", r.Version)
	}
	from.refs, err = c.resolve(ctx, withTrainingData(r, input{tallypb.Rel_REL_BASE, from.base}))
	from.refs = append(from.refs, merged...)
	return from, err
}

func (c *Client) lineageOfPrompts(ctx context.Context, r Registration) (lineage, error) {
	subject, err := baseSubject(r.PromptsFor)
	if err != nil {
		if subject, err = versionSubject(r.PromptsFor); err != nil {
			return lineage{}, err
		}
	}
	weights, root, err := c.lookupRoot(ctx, subject)
	if err != nil {
		return lineage{}, err
	}
	version := weights.GetVersionRegistered()
	if version.GetHosted() != "" || len(version.GetFilesRoot()) > 0 || weights.GetBaseModelRegistered().GetHosted() != "" {
		return lineage{}, errorf(ErrInvalid, "%s has no weights of its own; set PromptsFor to a version or base that has", subject)
	}
	from := lineage{
		base:    subject,
		kind:    tallypb.VersionKind_VERSION_KIND_FULL,
		options: []string{"--describe=prompts", fmt.Sprintf("--weights-root=%x", root)},
	}
	inputs := []input{{tallypb.Rel_REL_BASE, subject}}
	if version != nil {
		from.base, from.kind = version.BaseModel, version.Kind
		inputs = []input{{tallypb.Rel_REL_BASE, from.base}, {tallypb.Rel_REL_MERGES, subject}}
	}
	from.refs, err = c.resolve(ctx, withTrainingData(r, inputs...))
	return from, err
}

func withTrainingData(r Registration, inputs ...input) []input {
	for _, name := range r.TrainedOn {
		inputs = append(inputs, input{tallypb.Rel_REL_TRAINED_ON, withPrefix("dataset/", name)})
	}
	return inputs
}

// lookupRoot returns the verified registration of a base, a data set or a version, and its
// manifest root.
func (c *Client) lookupRoot(ctx context.Context, subject string) (*tallypb.Event, []byte, error) {
	record, err := c.Lookup(ctx, subject)
	if err != nil {
		return nil, nil, err
	}
	for _, artifact := range record.Event.Artifacts {
		if slices.Contains([]string{"weights", "data", "adapter"}, artifact.Role) {
			return record.Event, artifact.ManifestRoot, nil
		}
	}
	return nil, nil, errorf(ErrMalformed, "the registration of %s has no artifact", subject)
}

func baseSubject(name string) (string, error) { return subjectOf("base", name) }

func datasetSubject(name string) (string, error) { return subjectOf("dataset", name) }

// subjectOf accepts NAME and KIND/NAME.
func subjectOf(kind, name string) (string, error) {
	if bare := strings.TrimPrefix(name, kind+"/"); bare != "" && !strings.Contains(bare, "/") {
		return kind + "/" + bare, nil
	}
	return "", errorf(ErrInvalid, "the %s %q is not a name; give its name in the ledger, and not a folder or hub id", kind, name)
}
