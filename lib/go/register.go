package tally

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/internal/verifier"
	"tally.example/tally.git/lib/go/tallypb"
)

// A Registration describes a new version of a model. Its fields are the options of
// "tally register". Version, Dir and Base are required.
type Registration struct {
	Version string // MODEL/VERSION
	Dir     string // the folder of the adapter or model
	Base    string // the name of the registered base model

	TrainedOn []string // the names of registered data sets
	Merges    []string // the versions that were merged into this one
	Quantises string   // the version of which this is a quantised copy
	Run       string   // the bare name of the completed run that produced the version

	Kind     tallypb.VersionKind // detected from the files by default
	AnyFiles bool                // register the folder even if files appear to be missing
	Withhold []string            // patterns of files whose text stays out of the document store
}

// Register records a version, with the facts that "tally register" reads from its files. It sends
// the model card, the small text files and the lists of files and tensors to the server's
// document store, so that approvers can read them.
func (w *Writer) Register(ctx context.Context, r Registration, opts ...WriteOption) (Result, error) {
	subject, err := versionSubject(r.Version)
	if err != nil {
		return Result{}, err
	}
	if r.Dir == "" || r.Base == "" {
		return Result{}, errorf(ErrInvalid, "the registration of %s needs Dir and Base", r.Version)
	}
	base := withPrefix("base/", r.Base)
	if strings.Count(base, "/") > 1 {
		return Result{}, errorf(ErrInvalid, "the base %q is not a name; give the base model's registered name, and not its folder or hub id", r.Base)
	}
	inputs := []input{{tallypb.Rel_REL_BASE, base}}
	for _, name := range r.TrainedOn {
		inputs = append(inputs, input{tallypb.Rel_REL_TRAINED_ON, withPrefix("dataset/", name)})
	}
	sources := slices.Clone(r.Merges)
	if r.Quantises != "" {
		sources = append(sources, r.Quantises)
	}
	for _, name := range sources {
		source, err := versionSubject(name)
		if err != nil {
			return Result{}, err
		}
		inputs = append(inputs, input{tallypb.Rel_REL_MERGES, source})
	}
	refs, err := w.client.resolve(ctx, inputs)
	if err != nil {
		return Result{}, err
	}
	d, err := w.describe(ctx, r)
	if err != nil {
		return Result{}, err
	}
	d.event.Subject, d.event.Refs = subject, refs
	payload := d.event.GetVersionRegistered()
	payload.BaseModel, payload.Run = base, r.Run
	return w.record(ctx, d, opts)
}

// describe has the WebAssembly module inspect the folder.
func (w *Writer) describe(ctx context.Context, r Registration) (*draft, error) {
	dir, err := verifier.Path(r.Dir)
	if err != nil {
		return nil, pathError("the folder", err)
	}
	// The level only selects among digests that the module computes from the files.
	var ledger struct {
		Level uint32 `json:"feature_level"`
	}
	if err := w.client.get(ctx, "/v1/ledger", &ledger); err != nil {
		return nil, err
	}
	args := append(r.options(), fmt.Sprint("--level=", ledger.Level), dir)
	var description struct {
		Event    []byte
		Artifact struct {
			Files      json.RawMessage
			Inspection struct {
				ConfigFile string `json:"config_file"`
				Documents  []struct {
					Kind    string
					Content []byte
				}
			}
		}
	}
	output, err := verifier.Run(ctx, verifier.Call{Args: args, Host: true})
	if err := decodeOutput(output, err, &description); err != nil {
		return nil, err
	}
	d := &draft{event: new(tallypb.Event), files: description.Artifact.Files, configFile: description.Artifact.Inspection.ConfigFile}
	for _, doc := range description.Artifact.Inspection.Documents {
		d.documents = append(d.documents, document{kind: doc.Kind, content: doc.Content, ofFolder: true})
	}
	for line := range strings.Lines(messagePrefix.ReplaceAllString(output.Stderr, "")) {
		d.notes = append(d.notes, strings.TrimSpace(line))
	}
	return d, proto.Unmarshal(description.Event, d.event)
}

// options returns the start of the module's command line.
func (r Registration) options() []string {
	args := []string{"registration", "--describe=version"}
	if r.Kind != tallypb.VersionKind_VERSION_KIND_UNSPECIFIED {
		args = append(args, "--kind="+strings.ToLower(strings.TrimPrefix(r.Kind.String(), "VERSION_KIND_")))
	}
	if len(r.Merges) > 0 {
		args = append(args, "--merges="+strings.Join(r.Merges, ","))
	}
	if r.Quantises != "" {
		args = append(args, "--quantises="+r.Quantises)
	}
	if len(r.Withhold) > 0 {
		args = append(args, "--withhold="+strings.Join(r.Withhold, ","))
	}
	if r.AnyFiles {
		args = append(args, "--any-files")
	}
	return args
}

// An input is a subject that an event refers to.
type input struct {
	rel     tallypb.Rel
	subject string
}

// resolve returns references to the verified registrations of the inputs, without duplicates.
func (c *Client) resolve(ctx context.Context, inputs []input) ([]*tallypb.Ref, error) {
	var refs []*tallypb.Ref
	for i, in := range inputs {
		if slices.Contains(inputs[:i], in) {
			continue
		}
		record, err := c.Lookup(ctx, in.subject)
		if err != nil {
			return nil, err
		}
		refs = append(refs, &tallypb.Ref{Rel: in.rel, EventHash: record.EventHash[:]})
	}
	return refs, nil
}

// lookupVersion returns a version's verified registration, and its artifact.
func (c *Client) lookupVersion(ctx context.Context, name string) (Record, *tallypb.Artifact, error) {
	subject, err := versionSubject(name)
	if err != nil {
		return Record{}, nil, err
	}
	record, err := c.Lookup(ctx, subject)
	if err != nil {
		return Record{}, nil, err
	}
	for _, artifact := range record.Event.Artifacts {
		if artifact.Role == "adapter" {
			return record, artifact, nil
		}
	}
	return Record{}, nil, errorf(ErrMalformed, "the registration of %s has no artifact", subject)
}

// versionSubject accepts MODEL/VERSION and model/MODEL/version/VERSION.
func versionSubject(name string) (string, error) {
	switch parts := strings.Split(name, "/"); {
	case len(parts) == 2:
		return "model/" + parts[0] + "/version/" + parts[1], nil
	case len(parts) == 4 && parts[0] == "model" && parts[2] == "version":
		return name, nil
	}
	return "", errorf(ErrInvalid, "%q does not name a version; write MODEL/VERSION", name)
}

func withPrefix(prefix, name string) string {
	return prefix + strings.TrimPrefix(name, prefix)
}
