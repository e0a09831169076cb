package tally

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"tally.example/tally.git/lib/go/tallypb"
)

// The protobuf runtime panics if a program has a file with the same path as one of the module's.
func TestSchemasHavePathsOfTheirOwn(t *testing.T) {
	if protoregistry.GlobalFiles.NumFilesByPackage("tally") == 0 {
		t.Fatal("the schemas are not registered, so a program cannot unpack an Any that holds an event")
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("tally", func(file protoreflect.FileDescriptor) bool {
		if !strings.HasPrefix(file.Path(), "tally.example/") {
			t.Errorf("%s can clash with a file of the program; run 'go generate'", file.Path())
		}
		return true
	})
	imported := tallypb.File_ledger_proto.Imports().Get(0)
	if imported.IsPlaceholder() || imported.Path() != tallypb.File_event_proto.Path() {
		t.Errorf("ledger.proto imports %s, which is not the module's event.proto", imported.Path())
	}
}
