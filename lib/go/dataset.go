package tally

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A DatasetRegistration describes a new data set. Dataset and Dir are required.
type DatasetRegistration struct {
	Dataset string // the name in the ledger, such as "loans-2025"
	Dir     string // the folder, or the only file

	Name     string // its name at its source; Dataset by default
	Source   string // where the data were obtained
	Revision string
	Licence  string // an SPDX identifier or expression
	Class    tallypb.DataClass

	// DerivedFrom is what the data were made from: data sets, base/NAME or MODEL/VERSION.
	DerivedFrom []string
	// SharesFilesWith names data sets with a common file that the comparison cannot find.
	SharesFilesWith []string

	// AllowUncompared registers the data although the server cannot read the file list of a large
	// data set. The record then says so, and approvers see that.
	AllowUncompared bool
}

const (
	dataFileAlias   = "data-file"
	uncomparedAlias = "uncompared"
	levelOverlaps   = 5 // the feature level from which a registration lists data files
)

// RegisterDataset records a data set, as "tally dataset register" does. The data set inherits the
// withdrawals and quarantines of every data set that has one of its data files.
//
// The server compares the files with those of other data sets, and so receives their paths, sizes
// and hashes. Before signing, RegisterDataset verifies that each file that the server selects is
// in the folder, and that each data set that the server names has one of the files, or is
// another name of one in SharesFilesWith. It declares a source only if that data set verifiably has
// all of the files. If another registration overtakes the comparison, it compares again.
func (w *Writer) RegisterDataset(ctx context.Context, r DatasetRegistration, opts ...WriteOption) (Result, error) {
	subject, err := datasetSubject(r.Dataset)
	if err != nil {
		return Result{}, err
	}
	payload, err := r.payload(subject)
	if err != nil {
		return Result{}, err
	}
	d, facts, err := w.describe(ctx, r.Dir, []string{"--describe=dataset"})
	if err != nil {
		return Result{}, err
	}
	d.event.Subject, d.event.Payload = subject, &tallypb.Event_DatasetRegistered{DatasetRegistered: payload}
	d.allowsUncompared = r.AllowUncompared
	if facts.level < levelOverlaps {
		return w.record(ctx, d, opts)
	}
	for race := 1; ; race++ {
		attempt := *d
		attempt.event, attempt.notes = proto.CloneOf(d.event), slices.Clone(d.notes)
		if err := w.connect(ctx, &attempt, facts); err != nil {
			return Result{}, err
		}
		if race > maxRaces {
			attempt.event.ExpectedHead = nil
			attempt.notef("warning: other data sets overtook this one %d times, so an overlap with one that is being registered now can be missed", maxRaces)
		}
		result, err := w.record(ctx, &attempt, opts)
		if !isOvertaken(err) || race > maxRaces {
			return result, err
		}
	}
}

func (r DatasetRegistration) payload(subject string) (*tallypb.DatasetRegistered, error) {
	if r.Dir == "" {
		return nil, errorf(ErrInvalid, "the registration of %s needs Dir", subject)
	}
	sources, err := sortedSubjects(r.DerivedFrom, sourceSubject)
	if err != nil {
		return nil, err
	}
	overlaps, err := sortedSubjects(r.SharesFilesWith, datasetSubject)
	return &tallypb.DatasetRegistered{
		Name:            cmp.Or(r.Name, path.Base(subject)),
		Source:          r.Source,
		Revision:        r.Revision,
		Licence:         r.Licence,
		DataClass:       r.Class,
		DerivedFrom:     sources,
		SharesFilesWith: overlaps,
	}, err
}

func sourceSubject(name string) (string, error) {
	if subject, err := datasetSubject(name); err == nil {
		return subject, nil
	}
	if subject, err := baseSubject(name); err == nil {
		return subject, nil
	}
	return versionSubject(name)
}

func sortedSubjects(names []string, expand func(string) (string, error)) ([]string, error) {
	var subjects []string
	for _, name := range names {
		subject, err := expand(name)
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, subject)
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}

// connect adds the files and the names by which findings pass between data sets.
func (w *Writer) connect(ctx context.Context, d *draft, facts *description) (err error) {
	payload, artifact := d.event.GetDatasetRegistered(), d.event.Artifacts[0]
	own := map[Hash]bool{}
	for _, digest := range facts.DataFiles {
		own[digest] = true
	}
	// A repeated call takes over the recorded links, whatever has been registered since.
	recorded, root, err := w.client.lookupRoot(ctx, d.event.Subject)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	if err == nil && bytes.Equal(root, artifact.ManifestRoot) {
		return w.client.recallLinks(ctx, d.event, recorded.GetDatasetRegistered(), own)
	}
	suggested, err := w.suggestDataset(ctx, d)
	if err == nil && len(suggested.Sources) > 0 { // the sources decide which files are listed
		given := payload.DerivedFrom
		var unproven []string
		if payload.DerivedFrom, unproven, err = w.client.withSources(ctx, given, suggested.Sources, d.event, own); err != nil {
			return err
		}
		for _, source := range unproven {
			d.notef("warning: the server's claim that %.200s holds every data file of %s cannot be verified, so it is not declared as a source; "+
				"if it is one, name it in DerivedFrom", source, d.event.Subject)
		}
		if err = w.preferLicence(ctx, d, given); err != nil {
			return err
		}
		for _, source := range payload.DerivedFrom {
			if !slices.Contains(given, source) {
				d.notef("%s holds every data file of %s, so it is declared as a source", source, d.event.Subject)
			}
		}
		suggested, err = w.suggestDataset(ctx, d)
	}
	if err != nil {
		return err
	}
	d.note(suggested.Notes...)
	d.event.ExpectedHead = suggested.event.ExpectedHead // the newest data set that was compared
	named := suggested.event.GetDatasetRegistered().GetSharesFilesWith()
	if payload.SharesFilesWith, err = w.client.withOverlaps(ctx, payload.SharesFilesWith, named, d.event, own); err != nil {
		return err
	}
	if len(suggested.event.Commitments) > 0 && len(facts.FileList) > 0 {
		d.documents = []document{{kind: "file_list", content: facts.FileList, ofFolder: true}}
	}
	if err = listDataFiles(artifact, suggested.event, own, min(len(own), facts.ListedMax)); err != nil {
		return err
	}
	if d.allowsUncompared && isUncompared(suggested.event) {
		artifact.Aliases = append(artifact.Aliases, &tallypb.Alias{Kind: uncomparedAlias, Digest: artifact.ManifestRoot})
	}
	return nil
}

// isUncompared reports whether a registration says that its comparison was waived.
func isUncompared(registration *tallypb.Event) bool {
	return slices.ContainsFunc(registration.Artifacts, func(artifact *tallypb.Artifact) bool {
		return slices.ContainsFunc(artifact.Aliases, func(a *tallypb.Alias) bool { return a.Kind == uncomparedAlias })
	})
}

// preferLicence replaces the sources that were added to the given ones by a copy of their licence,
// if they bring nothing else. A link would let a stop of any other file of a source reach the data.
func (w *Writer) preferLicence(ctx context.Context, d *draft, given []string) error {
	payload := d.event.GetDatasetRegistered()
	linked := payload.DerivedFrom
	at := slices.IndexFunc(linked, func(source string) bool { return !slices.Contains(given, source) })
	if at < 0 || payload.Licence != "" {
		return nil
	}
	source, _, err := w.client.lookupRoot(ctx, linked[at])
	licence := source.GetDatasetRegistered().GetLicence()
	if err != nil || licence == "" {
		return err
	}
	payload.Licence, payload.DerivedFrom = licence, given
	suggested, err := w.suggestDataset(ctx, d)
	if err != nil || len(suggested.Sources) > 0 {
		payload.Licence, payload.DerivedFrom = "", linked
		return err
	}
	d.notef("%s holds every data file of %s, so its licence %s is copied", linked[at], d.event.Subject, licence)
	return nil
}

func (w *Writer) suggestDataset(ctx context.Context, d *draft) (suggestion, error) {
	payload := d.event.GetDatasetRegistered()
	options := map[string]any{
		"dataset":           d.event.Subject,
		"licence":           payload.Licence,
		"derived-from":      strings.Join(payload.DerivedFrom, ","),
		"shares-files-with": strings.Join(payload.SharesFilesWith, ","),
	}
	maps.DeleteFunc(options, func(_ string, value any) bool { return value == "" })
	if d.allowsUncompared {
		options["allow-uncompared"] = true
	}
	suggested, err := w.suggestAt(ctx, "/v1/dry-runs/drafts", "dataset-register", options, d.files)
	if httpStatus(err) == http.StatusRequestEntityTooLarge {
		return suggestion{}, errorf(ErrTooLarge, "%s has %d files, which are too many for the server to compare; "+
			"register it with 'tally dataset register': %w", d.event.Subject, d.event.Artifacts[0].FileCount, err)
	}
	return suggested, err
}

// listDataFiles adds the files that the server has selected, which must be count of its own.
func listDataFiles(artifact *tallypb.Artifact, suggested *tallypb.Event, own map[Hash]bool, count int) error {
	listed := map[Hash]bool{}
	for _, other := range suggested.Artifacts {
		for _, alias := range other.Aliases {
			if digest := asHash(alias.Digest); alias.Kind == dataFileAlias && own[digest] && !listed[digest] {
				listed[digest] = true
				artifact.Aliases = append(artifact.Aliases, &tallypb.Alias{Kind: dataFileAlias, Digest: digest[:]})
			}
		}
	}
	if len(listed) != count {
		return errorf(ErrMismatch, "the server's draft lists %d of the folder's data files instead of %d; nothing was signed", len(listed), count)
	}
	return nil
}

// recallLinks adds the recorded links and the licence that the first call can have added.
func (c *Client) recallLinks(ctx context.Context, event *tallypb.Event, recorded *tallypb.DatasetRegistered, own map[Hash]bool) error {
	payload := event.GetDatasetRegistered()
	sources, _, err := c.withSources(ctx, payload.DerivedFrom, recorded.DerivedFrom, event, own)
	if err != nil {
		return err
	}
	payload.DerivedFrom, payload.Licence = sources, cmp.Or(payload.Licence, recorded.Licence)
	payload.SharesFilesWith, err = sortedSubjects(slices.Concat(payload.SharesFilesWith, recorded.SharesFilesWith), datasetSubject)
	return err
}

// withOverlaps returns the sorted union of two lists of subjects. Each one that only the server
// suggests must be a data set with a common file.
func (c *Client) withOverlaps(ctx context.Context, given, suggested []string, event *tallypb.Event, own map[Hash]bool) ([]string, error) {
	all := slices.Clone(given)
	for _, subject := range suggested {
		if slices.Contains(all, subject) {
			continue
		}
		common, _, err := c.compareFiles(ctx, subject, event.Artifacts[0], own)
		if !common && err == nil {
			common, err = c.isOtherName(ctx, subject, given)
		}
		if !common && err != nil {
			return nil, err
		}
		if !common {
			return nil, errorf(ErrMismatch, "the server links %s with %.200s, but no common file can be verified; nothing was signed; "+
				"if the link is right, name that data set in SharesFilesWith or DerivedFrom", event.Subject, subject)
		}
		all = append(all, subject)
	}
	slices.Sort(all)
	return all, nil
}

// isOtherName reports whether a data set verifiably has the same data as one of the given ones.
func (c *Client) isOtherName(ctx context.Context, subject string, given []string) (bool, error) {
	if !strings.HasPrefix(subject, "dataset/") {
		return false, nil
	}
	for _, name := range given {
		named, _, err := c.lookupRoot(ctx, name)
		if err != nil {
			return false, err
		}
		// Without a list of own files, only the digests of the whole data are compared.
		whole := proto.CloneOf(named.Artifacts[0])
		whole.Aliases = slices.DeleteFunc(whole.Aliases, func(a *tallypb.Alias) bool { return a.Kind == dataFileAlias })
		if _, same, err := c.compareFiles(ctx, subject, whole, nil); same || err != nil {
			return same, err
		}
	}
	return false, nil
}

// withSources returns the sorted union of the given sources and the suggested ones that
// verifiably hold every data file, and the other suggested ones.
func (c *Client) withSources(ctx context.Context, given, suggested []string, event *tallypb.Event, own map[Hash]bool) (sources, unproven []string, err error) {
	sources = slices.Clone(given)
	for _, subject := range suggested {
		if slices.Contains(sources, subject) {
			continue
		}
		_, holdsAll, err := c.compareFiles(ctx, subject, event.Artifacts[0], own)
		switch {
		case err != nil:
			return nil, nil, err
		case holdsAll:
			sources = append(sources, subject)
		default:
			unproven = append(unproven, subject)
		}
	}
	slices.Sort(sources)
	return sources, unproven, nil
}

// compareFiles reports whether a data set verifiably holds any and all of the artifact's data
// files. It reads the data set's registration, and the file list that it commits to.
func (c *Client) compareFiles(ctx context.Context, subject string, artifact *tallypb.Artifact, own map[Hash]bool) (holdsAny, holdsAll bool, err error) {
	if !strings.HasPrefix(subject, "dataset/") {
		return false, false, nil
	}
	other, root, err := c.lookupRoot(ctx, subject)
	if err != nil || bytes.Equal(root, artifact.ManifestRoot) {
		return err == nil, err == nil, err
	}
	var held []Hash
	for _, alias := range other.Artifacts[0].Aliases {
		isShared := func(a *tallypb.Alias) bool { return bytes.Equal(a.Digest, alias.Digest) }
		if slices.ContainsFunc(artifact.Aliases, isShared) { // the digest of all data files
			return true, true, nil
		}
		held = append(held, asHash(alias.Digest))
	}
	listed, err := c.committedFiles(ctx, other)
	common := map[Hash]bool{}
	for _, digest := range append(held, listed...) {
		if own[digest] {
			common[digest] = true
		}
	}
	return len(common) > 0, len(common) > 0 && len(common) == len(own), err
}

// committedFiles returns the hashes in a registration's file list, or none if that list is
// unavailable or not the committed one.
func (c *Client) committedFiles(ctx context.Context, registration *tallypb.Event) (digests []Hash, err error) {
	at := slices.IndexFunc(registration.Commitments, func(c *tallypb.Commitment) bool { return c.Kind == "file_list" })
	if at < 0 {
		return nil, nil
	}
	list := document{kind: "file_list", ofFolder: true}
	err = c.get(ctx, fmt.Sprintf("/v1/documents/%x", registration.Commitments[at].Hash), &list.content)
	if httpStatus(err)/100 == 4 { // the list is missing, erased or outside the token's scope
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	committed := new(tallypb.Event)
	list.commit(committed, (&draft{documents: []document{list}}).salt(list, registration))
	if !bytes.Equal(committed.Commitments[0].Hash, registration.Commitments[at].Hash) {
		return nil, nil
	}
	for line := range strings.Lines(string(list.content)) {
		text, _, _ := strings.Cut(line, " ")
		if digest, err := ParseHash(text); err == nil {
			digests = append(digests, digest)
		}
	}
	return digests, nil
}

// asHash returns the zero value unless digest has the size of a hash.
func asHash(digest []byte) Hash {
	if len(digest) != len(Hash{}) {
		return Hash{}
	}
	return Hash(digest)
}
