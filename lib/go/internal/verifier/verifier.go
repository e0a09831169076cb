// Package verifier is a host for Tally's WebAssembly module, which contains every rule of verification.
// docs/reference/wasm.md specifies the module's commands and imports.
//
// The module is compiled once for each process. Every call has an instance of its own, so calls share no state and
// may run concurrently. admission.go limits the memory of these instances.
package verifier

//go:generate ../../../../tools/verifier/embed

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/tetratelabs/wazero/sys"
)

//go:embed tally-verify.wasm
var code []byte

// A Call is one command of the module, with everything that the command may use.
type Call struct {
	// Args has the command and its arguments.
	Args []string
	// Files appear below [Memory].
	Files map[string][]byte
	// Host lets the module read this machine's files, at the paths that [Path] returns.
	Host bool
	// Digests keeps the digests of this machine's files for later calls. It may be nil.
	Digests *Digests
	// AsLoader lets the module find a model as a loader in this process would: from the working directory, and in
	// the Hugging Face cache. It needs Host.
	AsLoader bool
	// Scratch is a folder to which the module may write. Only a zipped evidence pack needs one.
	Scratch string
	// Now is the module's clock. The default is [time.Now].
	Now func() time.Time
	// Ask returns the JSON response to a request of the command "check". Its error ends the call.
	Ask func(ctx context.Context, request []byte) (response []byte, err error)
	// Server names what Ask waits for. Calls with different servers never wait for each other.
	Server string
}

// A Result is the outcome of a command.
type Result struct {
	// Status is an exit status of the tally command, or -1 if [Run] returned an error.
	Status int
	// Stdout is the output, without the requests that were passed to Ask.
	Stdout []byte
	Stderr string
}

// Run runs a command. It returns an error if the module traps, if Ask fails or if the context ends.
// It waits while similar calls have used up their memory budget.
func Run(ctx context.Context, call Call) (Result, error) {
	return embedded("").run(ctx, call)
}

var first struct {
	sync.Once
	program *program
}

// embedded returns the embedded module. Only the cache of the first call is used.
func embedded(cache cache) *program {
	first.Do(func() { first.program = compile(code, cache) })
	return first.program
}

// A program is a module that is compiled in the background, so that a caller can stop waiting for it.
type program struct {
	cache   cache
	ready   chan struct{} // is closed when the fields below are set
	runtime wazero.Runtime
	module  wazero.CompiledModule
	err     error
}

func compile(code []byte, cache cache) *program {
	p := &program{cache: cache, ready: make(chan struct{})}
	go func() {
		defer close(p.ready)
		if cache == "" || p.loadCached(code) != nil {
			p.err = p.load(code, wazero.NewRuntimeConfig())
		}
	}()
	return p
}

func (p *program) loadCached(code []byte) error {
	files, err := wazero.NewCompilationCacheWithDir(string(p.cache))
	if err != nil {
		return err
	}
	if err := p.cache.discardDamaged(); err != nil {
		return err
	}
	defer p.cache.recordDigests()
	config := wazero.NewRuntimeConfig().WithCompilationCache(files)
	if p.load(code, config) == nil {
		return nil
	}
	// If wazero could not write the file, a second attempt finds the machine code in memory.
	return p.load(code, config)
}

// The runtime does not watch contexts, because that would slow down every loop of the module. A call notices the end
// of its context when it looks up a file, or waits for its admission, a digest or a response.
func (p *program) load(code []byte, config wazero.RuntimeConfig) (err error) {
	ctx := experimental.WithCompilationWorkers(context.Background(), runtime.GOMAXPROCS(0))
	p.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, p.runtime); err != nil {
		return err
	}
	if err := provideImports(ctx, p.runtime); err != nil {
		return err
	}
	p.module, err = p.runtime.CompileModule(ctx, code)
	return err
}

func (p *program) run(ctx context.Context, call Call) (Result, error) {
	failed := Result{Status: -1}
	select {
	case <-ctx.Done():
		return failed, ctx.Err()
	case <-p.ready:
	}
	if p.err != nil {
		return failed, fmt.Errorf("cannot compile the verifier: %w", p.err)
	}
	admission, err := admit(ctx, call)
	if err != nil {
		return failed, err
	}
	defer admission.release()
	memory := &memory{}
	defer memory.Free()
	ctx = experimental.WithMemoryAllocator(ctx, memory)
	beforeWait := func() { admission.charge(memory.footprint()) }
	if call.Host {
		hasher := newHasher(ctx)
		hasher.beforeWait, hasher.digests = beforeWait, call.Digests
		defer hasher.close()
		ctx = context.WithValue(ctx, hasherKey{}, hasher)
	}
	var stderr bytes.Buffer
	streams := &dialogue{ctx: ctx, ask: call.Ask, beforeWait: beforeWait}
	config := wazero.NewModuleConfig().
		WithName("").
		WithArgs(append([]string{"tally"}, call.Args...)...).
		WithStdin(streams).WithStdout(&streams.output).WithStderr(&stderr).
		WithRandSource(rand.Reader)
	instance, err := p.runtime.InstantiateModule(ctx, p.module, withFiles(ctx, withClock(config, call.Now), call))
	if err == nil {
		err = instance.Close(ctx)
	}

	// After a failure of the host, the module has seen false errors, so its status is void.
	result := Result{Stdout: streams.output.Bytes(), Stderr: stderr.String()}
	var exit *sys.ExitError
	switch {
	case streams.err != nil:
		return failed, streams.err
	case ctx.Err() != nil:
		return failed, ctx.Err()
	case errors.As(err, &exit):
		result.Status = int(exit.ExitCode())
	case err != nil:
		return failed, fmt.Errorf("the verifier stopped without a result: %s%w", result.Stderr, err)
	}
	return result, nil
}

// withClock replaces the clocks of wazero, which start at a fixed time in 2022.
func withClock(config wazero.ModuleConfig, now func() time.Time) wazero.ModuleConfig {
	if now == nil {
		now = time.Now
	}
	wall := func() (int64, int32) {
		t := now()
		return t.Unix(), int32(t.Nanosecond())
	}
	return config.WithWalltime(wall, sys.ClockResolution(time.Microsecond)).WithSysNanotime().WithSysNanosleep()
}
