package tally

import (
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
}

const maxMetrics = 256 // in one event

var errObjection = errors.New("the server objects to the event")

// vet is preview for the writer's own event. It refuses an event to which the server objects,
// unless the policy's spelling of its metrics can make it a stop. The event then gets that spelling.
func (w *Writer) vet(ctx context.Context, d *draft, event *tallypb.Event) error {
	d.objection = objection{}
	earlier := slices.Clone(d.notes)
	err := w.preview(ctx, d, d.withCommitments(event))
	if !errors.Is(err, errObjection) {
		return err
	}
	refusal := errorf(ErrInvalid, "%s", d.objection.Refusal)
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
