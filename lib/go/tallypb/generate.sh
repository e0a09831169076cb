#!/bin/sh
# Generates this package from proto/. "go generate" runs it in this folder.
#
# Go's protobuf runtime has one table of file paths for the whole program, and panics if a path is
# registered twice. The schemas are therefore compiled from a folder that is named after Tally's
# domain. The Go identifiers that derive from the paths, such as File_event_proto, omit that folder.
set -eu
folder=tally.example
package=tally.example/tally.git/lib/go/tallypb
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go build -o "$work/protoc-gen-go" google.golang.org/protobuf/cmd/protoc-gen-go
mkdir "$work/$folder"
for name in event ledger; do
    sed "s|^import \"|&$folder/|" "../../../proto/$name.proto" >"$work/$folder/$name.proto"
    protoc --plugin="$work/protoc-gen-go" -I "$work" --go_out="$work" --go_opt=paths=source_relative \
        --go_opt="M$folder/event.proto=$package,M$folder/ledger.proto=$package" "$folder/$name.proto"
    sed 's/\([Ff]ile\)_tally_example_/\1_/g' "$work/$folder/$name.pb.go" | gofmt >"$name.pb.go"
done
