package verifier

import (
	"bytes"
	"context"
	"io"
)

// A dialogue is the standard input and output of a call. What the module has written when it reads is a request.
type dialogue struct {
	ctx           context.Context
	ask           func(context.Context, []byte) ([]byte, error)
	beforeWait    func()
	output, input bytes.Buffer
	err           error // the first error of ask
}

func (d *dialogue) Read(to []byte) (int, error) {
	if d.ask == nil || d.err != nil {
		return 0, io.EOF
	}
	if d.output.Len() > 0 {
		request := bytes.Clone(bytes.TrimSpace(d.output.Bytes()))
		d.output.Reset()
		d.input.Reset()
		d.beforeWait()
		var response []byte
		if response, d.err = d.ask(d.ctx, request); d.err != nil {
			return 0, io.EOF
		}
		// In JSON, a line feed can only be white space.
		d.input.Write(bytes.ReplaceAll(response, []byte("\n"), []byte(" ")))
		d.input.WriteByte('\n')
	}
	return d.input.Read(to)
}
