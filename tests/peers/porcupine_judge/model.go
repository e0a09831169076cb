package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// The answers of a check. Each is also a state of a version.
const (
	no      = "no" // not registered, or not approved
	yes     = "yes"
	revoked = "revoked"
)

// state is the part of a ledger that one partition of a history can observe.
type state struct {
	last   int64  // the index of the last acknowledged write
	answer string // what a check of the version must return
}

// write places a write in the log. Indexes increase, but have gaps for the ledger's own records.
func (s state) write(op operation) (bool, state) {
	if op.Outcome == unknown {
		return true, s
	}
	return *op.Index > s.last, state{*op.Index, s.answer}
}

// version applies an approval, a revocation or a check to the state of one version.
func (s state) version(op operation) (bool, state) {
	switch {
	case op.Kind == "check":
		return op.Answer == s.answer, s
	case op.Kind == "revoke":
		s.answer = revoked
	case s.answer != revoked:
		s.answer = yes
	case op.Outcome == acknowledged:
		return false, s // the ledger must deny the approval of a revoked version
	}
	return s.write(op)
}

func model(step func(state, operation) (bool, state), describe func(state) string) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{-1, no} },
		Step: func(s, op, _ any) (bool, any) {
			return step(s.(state), op.(operation))
		},
		DescribeOperation: func(op, _ any) string { return op.(operation).String() },
		DescribeState:     func(s any) string { return describe(s.(state)) },
	}
}

var (
	logModel     = model(state.write, func(s state) string { return fmt.Sprint("last index ", s.last) })
	versionModel = model(state.version, func(s state) string { return s.answer })
)
