package tally

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// An objection is the server's unverified reason why the command would not record an event as it is.
type objection struct {
	Refusal     string
	MetricNames []string `json:"metric_names"` // of an evaluation, in the policy's case
	Authors     []string // of a version that lacks some authors of its weights
}

const maxMetrics = 256 // in one event

var errObjection = errors.New("the server objects to the event")

// lacksAuthors reports whether the server has found authors that a typed registration must add.
func (d *draft) lacksAuthors() bool {
	return d.heedsObjection && d.cosigns == nil && len(d.objection.Authors) > 0
}

// vet is preview for the writer's own event. It refuses an event to which the server objects,
// unless the policy's spelling of its metrics can make it a stop. The event then gets that spelling.
// A version gets the authors of its weights.
func (w *Writer) vet(ctx context.Context, d *draft, event *tallypb.Event) error {
	d.objection = objection{}
	earlier := slices.Clone(d.notes)
	err := w.preview(ctx, d, d.withCommitments(event))
	if version := event.GetVersionRegistered(); version != nil && d.lacksAuthors() {
		// A false response cannot remove the caller's names, and a further name permits nothing.
		version.Authors = slices.Compact(slices.Sorted(slices.Values(slices.Concat(version.Authors, d.objection.Authors))))
		d.notes, d.warned, d.objection = earlier, false, objection{}
		d.notef("with the authors of its weights, the version names %s", strings.Join(version.Authors, ", "))
		err = w.preview(ctx, d, d.withCommitments(event))
	}
	if !errors.Is(err, errObjection) {
		return err
	}
	refusal := errorf(ErrInvalid, "%s", cmp.Or(d.objection.Refusal, "the server keeps naming further authors"))
	added := respell(event.GetEvaluationRecorded(), d.objection.MetricNames)
	if len(added) == 0 {
		return refusal
	}
	d.notes, d.warned = earlier, false
	if err = w.preview(ctx, d, d.withCommitments(event)); errors.Is(err, errObjection) {
		return refusal
	}
	for _, pair := range added {
		d.notef("the metric %q is recorded as %q, as the policy spells it", pair[0], pair[1])
	}
	return err
}

// respell returns each name whose case it has changed, with its new spelling. The caller's metrics
// stay if there is room, so that a false response cannot hide a value from the policy.
func respell(result *tallypb.EvaluationRecorded, names []string) (changed [][2]string) {
	if len(names) != len(result.GetMetrics()) {
		return nil
	}
	for i, name := range names {
		metric := result.Metrics[i]
		if name == metric.Name || !strings.EqualFold(name, metric.Name) {
			continue
		}
		changed = append(changed, [2]string{metric.Name, name})
		if len(result.Metrics) < maxMetrics {
			metric = proto.CloneOf(metric)
			result.Metrics = append(result.Metrics, metric)
		}
		metric.Name = name
	}
	return changed
}
