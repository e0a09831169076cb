// Package tallypb contains the Protocol Buffers messages of Tally's events and records. It is
// generated from proto/event.proto and proto/ledger.proto; "go generate" needs protoc.
//
// The files are registered as tally.example/event.proto and tally.example/ledger.proto, so a
// program can have its own files with the same base names. The messages are in the protobuf
// package "tally". Use them in place of your own generated copy, because the protobuf runtime
// refuses a program that registers a message name twice.
package tallypb

//go:generate ./generate.sh
