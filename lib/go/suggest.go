package tally

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"tally.example/tally.git/lib/go/tallypb"
)

// A suggestion is the server's unverified draft of a command. It is never signed.
type suggestion struct {
	event   *tallypb.Event
	Notes   []string
	Sources []string // that the command would record for a data set, if it would add one
	// Recorded is the index of the event if the option "once" has found it, and otherwise 0.
	Recorded uint64
}

// suggest asks for a draft, for which the server stores nothing. It omits empty options. files
// is the module's list of an artifact's files, or nil.
func (w *Writer) suggest(ctx context.Context, command string, options map[string]string, files json.RawMessage) (suggestion, error) {
	maps.DeleteFunc(options, func(_, value string) bool { return value == "" })
	return w.suggestAt(ctx, "/v1/dry-runs/drafts", command, options, files)
}

func (w *Writer) suggestAt(ctx context.Context, route, command string, options any, files json.RawMessage) (suggestion, error) {
	request := map[string]any{
		"command":      command,
		"actor":        strings.TrimPrefix(w.actor, "principal/"),
		"options":      options,
		"signers":      []map[string]string{{"public_key": hex.EncodeToString(w.signer.public)}},
		"skip_effects": true,
	}
	if files != nil {
		request["artifact"] = map[string]any{"files": files}
		request["accept"] = []string{"uninspected", "links", "expected_head"}
	}
	var response struct {
		suggestion
		Event    []byte
		Expected struct{ Remarks []string }
	}
	err := retry(ctx, func() error { return w.client.call(ctx, http.MethodPost, route, request, &response) })
	if err != nil {
		return suggestion{}, err
	}
	// The remarks are about the draft. The caller's event gets a dry run of its own.
	remarks := map[string]bool{}
	for _, remark := range response.Expected.Remarks {
		remarks[remark] = true
	}
	response.Notes = slices.DeleteFunc(response.Notes, func(note string) bool { return remarks[note] })
	response.event = new(tallypb.Event)
	if err := proto.Unmarshal(response.Event, response.event); err != nil {
		return suggestion{}, errorf(ErrMalformed, "cannot decode the server's draft: %v", err)
	}
	return response.suggestion, nil
}
