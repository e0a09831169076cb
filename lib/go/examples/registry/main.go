// Registry does the whole job of a model registry: it registers a base, a data set, a model and
// a version, gets the version approved, watches it, and revokes it. It then revokes the base,
// and learns from the log that this has stopped a version that was never approved.
//
//	registry KEY_DIR BASE_DIR DATA_DIR ADAPTER_DIR CANDIDATE_DIR
//
// It connects with the current context, or with TALLY_GATEWAY (a URL), TALLY_TOKEN and TALLY_TRUST.
// KEY_DIR has the keys alice, bob and carol of "tally sandbox start". In production, each key is
// held by another process.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"log"
	"os"
	"path/filepath"
	"time"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/tallypb"
)

const version, candidate, environment = "ranker/1", "ranker/2", "production"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 6 {
		log.Fatal("usage: registry KEY_DIR BASE_DIR DATA_DIR ADAPTER_DIR CANDIDATE_DIR")
	}
	r := registry{keys: os.Args[1], base: os.Args[2], data: os.Args[3], adapter: os.Args[4], candidate: os.Args[5]}
	if err := r.run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

type registry struct {
	keys, base, data, adapter, candidate string

	reason string // why the candidate is stopped

	client            *tally.Client
	alice, bob, carol *tally.Writer
}

func (r *registry) run(ctx context.Context) error {
	for _, step := range []func(context.Context) error{r.connect, r.register, r.approve} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // releases the watch
	watch, err := r.client.Watch(ctx, tally.Question{Environment: environment, Dir: r.adapter, BaseDir: r.base}, time.Minute)
	if err != nil {
		return err
	}
	fmt.Println(version, "may run")
	if err := r.revoke(ctx); err != nil {
		return err
	}
	if err := watch.Wait(); !errors.Is(err, tally.ErrRevoked) {
		return err
	}
	fmt.Println(version, "is revoked")
	return r.loseBase(ctx)
}

// loseBase revokes the base of a candidate. The event names only the base.
func (r *registry) loseBase(ctx context.Context) error {
	adapter := tally.Registration{Version: candidate, Dir: r.candidate, Base: "tiny"}
	if err := logged(r.alice.Register(ctx, adapter, tally.Once())); err != nil {
		return err
	}
	err := r.signTogether(r.alice, func(writer *tally.Writer, option tally.WriteOption) (tally.Result, error) {
		return writer.RevokeBase(ctx, tally.BaseRevocation{Base: "tiny"}, option)
	})
	if err != nil {
		return err
	}
	for list, err := range r.followStops(ctx) {
		if err != nil {
			return err
		}
		for _, stopped := range list.Versions {
			if stopped.Version == "model/ranker/version/2" {
				r.reason = stopped.Stops[0].Reason
				fmt.Println(candidate, "is stopped:", r.reason)
				return nil
			}
		}
	}
	return nil
}

// followStops yields the model's stopped versions whenever the log has grown. Any event can
// stop a version, so it does not select events by their type or subject.
func (r *registry) followStops(ctx context.Context) iter.Seq2[tally.StoppedList, error] {
	return func(yield func(tally.StoppedList, error) bool) {
		var list tally.StoppedList
		for record, err := range r.client.Follow(ctx, tally.Cursor{}) {
			if err == nil && (!record.Allowed || record.Index < list.Size) {
				continue
			}
			if err == nil {
				list, err = r.client.Stopped(ctx, "ranker", record.Cursor)
			}
			if !yield(list, err) || err != nil {
				return
			}
		}
	}
}

func (r *registry) connect(ctx context.Context) (err error) {
	if r.client, err = tally.Connect(ctx); err != nil {
		return err
	}
	for name, writer := range map[string]**tally.Writer{"alice": &r.alice, "bob": &r.bob, "carol": &r.carol} {
		key, err := tally.LoadKey(filepath.Join(r.keys, name))
		if err != nil {
			return err
		}
		if *writer, err = r.client.NewWriter(name, key); err != nil {
			return err
		}
	}
	return nil
}

// logged prints the warnings of a call, and returns its error.
func logged(result tally.Result, err error) error {
	for _, note := range result.Notes {
		log.Println(note)
	}
	return err
}

func (r *registry) register(ctx context.Context) error {
	base := tally.BaseRegistration{Base: "tiny", Dir: r.base, HubID: "acme/tiny", Licence: "apache-2.0"}
	if err := logged(r.alice.RegisterBase(ctx, base, tally.Once())); err != nil {
		return err
	}
	data := tally.DatasetRegistration{Dataset: "clicks", Dir: r.data, Licence: "cc-by-4.0", Class: tallypb.DataClass_DATA_CLASS_INTERNAL}
	if err := logged(r.alice.RegisterDataset(ctx, data, tally.Once())); err != nil {
		return err
	}
	model := tally.Model{Model: "ranker", Owner: "alice", RiskTier: tallypb.RiskTier_RISK_TIER_LOW}
	if err := logged(r.alice.CreateModel(ctx, model, tally.Once())); err != nil {
		return err
	}
	adapter := tally.Registration{Version: version, Dir: r.adapter, Base: "tiny", TrainedOn: []string{"clicks"}}
	return logged(r.alice.Register(ctx, adapter, tally.Once()))
}

func (r *registry) approve(ctx context.Context) error {
	evaluation := tally.Evaluation{
		Version: version, Category: tallypb.Category_CATEGORY_QUALITY,
		Suite: "holdout", Tests: sha256.Sum256([]byte("the contents of the test file")),
		Metrics: []tally.Metric{{Name: "accuracy", Value: 0.93}},
	}
	if err := logged(r.alice.Evaluate(ctx, evaluation, tally.Once())); err != nil {
		return err
	}
	request, err := r.alice.RequestApproval(ctx, tally.ApprovalRequest{Version: version, Environment: environment}, tally.Once())
	if err := logged(request, err); err != nil {
		return err
	}
	if err := logged(r.bob.Approve(ctx, tally.Vote{Version: version, Environment: environment, Request: request.EventHash}, tally.Once())); err != nil {
		return err
	}
	return logged(r.carol.Promote(ctx, tally.Promotion{Version: version, Environment: environment}, tally.Once()))
}

func (r *registry) revoke(ctx context.Context) error {
	return r.signTogether(r.bob, func(writer *tally.Writer, option tally.WriteOption) (tally.Result, error) {
		return writer.Revoke(ctx, tally.Revocation{Version: version, Cause: tallypb.EndCause_END_CAUSE_SAFETY}, option)
	})
}

// signTogether records an event that needs two people. The first has only Carol's public key, and
// would send her the event as JSON.
func (r *registry) signTogether(first *tally.Writer, record func(*tally.Writer, tally.WriteOption) (tally.Result, error)) error {
	text, err := os.ReadFile(filepath.Join(r.keys, "carol.pub"))
	if err != nil {
		return err
	}
	carolsKey, err := tally.ParsePublicKey(text)
	if err != nil {
		return err
	}
	_, err = record(first, tally.AwaitCosigner(carolsKey, tallypb.Meaning_MEANING_APPROVE))
	var waiting *tally.CosignError
	if !errors.As(err, &waiting) {
		return err
	}
	return logged(record(r.carol, tally.Cosign(waiting.Event)))
}
