package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/anishathalye/porcupine"
)

const (
	acknowledged = "acknowledged"
	unknown      = "unknown"
	failed       = "failed"
)

// operation is one line of a history.
//
//   - Kind is approve (a promotion), revoke, append (any other event) or check.
//   - Call and Return are monotonic times before the first send and after the last response. Return is null if the
//     outcome is unknown.
//   - Outcome is acknowledged, failed (refused without an effect) or unknown.
//   - Index is the acknowledged index of an event, or null. An event's line also has its event_id, and the number of
//     times that it was sent as sends.
//   - Answer, of a check, is yes, no (not registered or not approved), revoked, another reason, or null.
//   - Via, of a check, is any, follower, verified, verified follower, list, list follower, server or watcher.
type operation struct {
	Client  int    `json:"client"`
	Kind    string `json:"kind"`
	Subject string `json:"subject"`
	Call    *int64 `json:"call_ns"`
	Return  *int64 `json:"return_ns"`
	Outcome string `json:"outcome"`
	Index   *int64 `json:"index"`
	Answer  string `json:"answer"`
	Via     string `json:"via"`
}

func (op operation) String() string {
	switch {
	case op.Kind == "check":
		return fmt.Sprintf("check (%s): %s", op.Via, op.Answer)
	case op.Outcome == acknowledged:
		return fmt.Sprintf("%s: index %d", op.Kind, *op.Index)
	}
	return op.Kind + ": " + op.Outcome
}

func (op operation) validate() error {
	switch {
	case !slices.Contains([]string{"append", "approve", "revoke", "check"}, op.Kind):
		return fmt.Errorf("the kind %q is not known", op.Kind)
	case !slices.Contains([]string{acknowledged, unknown, failed}, op.Outcome):
		return fmt.Errorf("the outcome %q is not known", op.Outcome)
	case op.Subject == "" || op.Call == nil || op.Client < 0:
		return errors.New("it needs a subject, call_ns and a client that is not negative")
	case op.Outcome != acknowledged:
		return nil
	case op.Return == nil || *op.Return < *op.Call:
		return errors.New("it needs a return_ns that is not before call_ns")
	case op.Kind == "check" && op.Answer == "":
		return errors.New("it needs an answer")
	case op.Kind != "check" && op.Index == nil:
		return errors.New("it needs an index")
	}
	return nil
}

func read(input io.Reader) ([]operation, error) {
	var history []operation
	for decoder := json.NewDecoder(input); ; {
		var op operation
		err := decoder.Decode(&op)
		if err == io.EOF {
			return history, nil
		}
		if err == nil {
			err = op.validate()
		}
		if err != nil {
			return nil, fmt.Errorf("operation %d: %w", len(history)+1, err)
		}
		history = append(history, op)
	}
}

// partition is a part of a history that Porcupine checks by itself.
type partition struct {
	name       string
	model      porcupine.Model
	operations []porcupine.Operation
}

// split returns a partition for each version, and then one for the order of all acknowledged writes.
//
// An approval or a revocation of unknown outcome returns after everything else. It can therefore take
// effect at any time after its call, or so late that nothing observes it. Failed operations, and appends
// and checks of unknown outcome, have no effect that the models can observe, and are left out.
func split(history []operation) []*partition {
	var end int64
	for _, op := range history {
		end = max(end, *op.Call+1)
		if op.Return != nil {
			end = max(end, *op.Return+1)
		}
	}
	var partitions []*partition
	log := &partition{name: "the log", model: logModel}
	versions := map[string]*partition{}
	for _, op := range history {
		entry := porcupine.Operation{ClientId: op.Client, Input: op, Call: *op.Call, Return: end}
		if op.Outcome == acknowledged {
			entry.Return = *op.Return
		} else if op.Outcome == failed || op.Kind == "check" {
			continue
		}
		if op.Outcome == acknowledged && op.Kind != "check" {
			log.operations = append(log.operations, entry)
		}
		if op.Kind == "append" {
			continue
		}
		if versions[op.Subject] == nil {
			versions[op.Subject] = &partition{name: op.Subject, model: versionModel}
			partitions = append(partitions, versions[op.Subject])
		}
		versions[op.Subject].operations = append(versions[op.Subject].operations, entry)
	}
	if len(log.operations) > 0 {
		partitions = append(partitions, log)
	}
	return partitions
}
