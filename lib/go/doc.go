// Package tally is a client of Tally, an audit ledger for changes to AI models.
//
// A [Client] asks a server whether an artifact may run, records events and follows the
// log. [Connect] returns one with the settings that "tally join" saved. A [Trust] verifies
// saved receipts and status proofs without a network.
//
// The package does not trust the server. Every yes comes from Tally's own verifier, which
// is embedded as WebAssembly, so the package needs neither cgo nor the tally command.
// The first call in a process compiles the verifier, and is slower than later ones.
//
// # Errors
//
// A no is an error, so a program that only tests for errors never runs an unapproved
// artifact. Use [errors.Is] with [ErrMayNotRun] to distinguish a no from a failure, or
// with a [Code] for one cause. Use [errors.As] with an [*Error] for the details.
package tally
