package tally

import (
	"cmp"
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
// "tally register". Version and Dir are required, and so is Base for a version without a source.
type Registration struct {
	Version string // MODEL/VERSION
	Dir     string // the folder of the adapter or model
	Base    string // the name of the registered base model

	TrainedOn []string // the names of registered data sets
	Merges    []string // the versions that were merged into this one
	Quantises string   // the version of which this is a quantised copy
	Converts  string   // the version of which this is a copy in another format
	Run       string   // the bare name of the completed run that produced the version

	// PromptsFor is a base's name or MODEL/VERSION. Dir then holds only prompts and settings for
	// those weights, which no other field may describe.
	PromptsFor string

	Kind     tallypb.VersionKind // detected from the files by default
	AnyFiles bool                // register the folder even if files appear to be missing
	Withhold []string            // patterns of files whose text stays out of the document store

	// Authors are up to 8 registered principals who count as further authors without signing,
	// such as the person who started the job. They need feature level 8.
	Authors []string
}

const levelAuthors = 8 // the feature level from which a registration can name authors

// Register records a version, with the facts that "tally register" reads from its files. It sends
// the model card, the small text files and the lists of files and tensors to the server's
// document store, so that approvers can read them. If the weights of other versions disprove an
// input, the error matches [ErrInvalid]. If an adapter has values that are not finite, it matches
// [ErrMalformed].
func (w *Writer) Register(ctx context.Context, r Registration, opts ...WriteOption) (Result, error) {
	subject, err := versionSubject(r.Version)
	if err != nil {
		return Result{}, err
	}
	if r.Dir == "" {
		return Result{}, errorf(ErrInvalid, "the registration of %s needs Dir", r.Version)
	}
	from, err := w.client.lineageOf(ctx, r)
	if err != nil {
		return Result{}, err
	}
	d, described, err := w.describe(ctx, r.Dir, append(r.options(), from.options...))
	if err != nil {
		return Result{}, err
	}
	if err := d.checkValues(r.Dir, described.Artifact.Inspection.AdapterFile); err != nil {
		return Result{}, err
	}
	authors, err := r.namedAuthors(described.level)
	if err != nil {
		return Result{}, err
	}
	d.event.Subject, d.event.Refs = subject, from.refs
	payload := d.event.GetVersionRegistered()
	payload.BaseModel, payload.Run, payload.Kind = from.base, r.Run, cmp.Or(payload.Kind, from.kind)
	payload.Authors = authors
	d.heedsObjection = true
	return w.record(ctx, d, opts)
}

// namedAuthors returns the sorted set of subjects that the event needs.
func (r Registration) namedAuthors(level uint32) ([]string, error) {
	if len(r.Authors) > 0 && level < levelAuthors {
		return nil, errorf(ErrLevel, "the field Authors needs feature level %d, but the ledger is at level %d; "+
			"an admin can raise the level with 'tally cluster upgrade'", levelAuthors, level)
	}
	var subjects []string
	for _, name := range r.Authors {
		if name == "" {
			return nil, errorf(ErrInvalid, "the field Authors has an empty name; name a principal, or omit it")
		}
		subjects = append(subjects, withPrefix("principal/", name))
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}

// A description is the output of the module's command "registration".
type description struct {
	Event    []byte
	Artifact struct {
		Files      json.RawMessage
		Inspection struct {
			AdapterFile string `json:"adapter_file"`
			ConfigFile  string `json:"config_file"`
			Documents   []struct {
				Kind    string
				Content []byte
			}
		}
	}
	// Only a data set has the following members.
	DataFiles []Hash `json:"data_files"`
	ListedMax int    `json:"listed_max"`
	FileList  []byte `json:"file_list"`

	level uint32
}

// describe has the WebAssembly module inspect the folder.
func (w *Writer) describe(ctx context.Context, path string, options []string) (*draft, *description, error) {
	dir, err := verifier.Path(path)
	if err != nil {
		return nil, nil, pathError("the folder", err)
	}
	// The level only selects among digests that the module computes from the files.
	var ledger struct {
		Level uint32 `json:"feature_level"`
	}
	if err := w.client.get(ctx, "/v1/ledger", &ledger); err != nil {
		return nil, nil, err
	}
	args := slices.Concat([]string{"registration"}, options, []string{fmt.Sprint("--level=", ledger.Level), dir})
	description := description{level: ledger.Level}
	output, err := verifier.Run(ctx, verifier.Call{Args: args, Host: true})
	if err := decodeOutput(output, err, &description); err != nil {
		return nil, nil, err
	}
	d := &draft{event: new(tallypb.Event), files: description.Artifact.Files, configFile: description.Artifact.Inspection.ConfigFile}
	for _, doc := range description.Artifact.Inspection.Documents {
		d.documents = append(d.documents, document{kind: doc.Kind, content: doc.Content, ofFolder: true})
	}
	for line := range strings.Lines(messagePrefix.ReplaceAllString(output.Stderr, "")) {
		d.notes = append(d.notes, strings.TrimSpace(line))
	}
	return d, &description, proto.Unmarshal(description.Event, d.event)
}

// options returns the module's options that do not depend on the ledger.
func (r Registration) options() []string {
	var args []string
	if r.Kind != tallypb.VersionKind_VERSION_KIND_UNSPECIFIED {
		args = append(args, "--kind="+kindWord(r.Kind))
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

func kindWord(kind tallypb.VersionKind) string {
	return strings.ToLower(strings.TrimPrefix(kind.String(), "VERSION_KIND_"))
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
