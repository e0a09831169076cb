// Package tallypb contains the Protocol Buffers messages of Tally's events and records. It is
// generated from proto/event.proto and proto/ledger.proto; "go generate" needs protoc.
package tallypb

//go:generate go build -o protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go
//go:generate protoc --plugin=./protoc-gen-go -I ../../../proto --go_out=. --go_opt=paths=source_relative,Mevent.proto=tally.example/tally.git/lib/go/tallypb,Mledger.proto=tally.example/tally.git/lib/go/tallypb event.proto ledger.proto
//go:generate rm protoc-gen-go
