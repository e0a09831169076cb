package verifier

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"errors"
	"math/big"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// provideImports defines what the module imports beside WASI. A panic in these functions becomes a trap.
func provideImports(ctx context.Context, runtime wazero.Runtime) error {
	_, err := runtime.NewHostModuleBuilder("tally").
		NewFunctionBuilder().WithFunc(verify).Export("verify").
		NewFunctionBuilder().WithFunc(sha256Start).Export("sha256_start").
		NewFunctionBuilder().WithFunc(sha256Finish).Export("sha256_finish").
		Instantiate(ctx)
	return err
}

// view returns a part of the module's memory, and not a copy.
func view(m api.Module, at, size uint32) []byte {
	data, ok := m.Memory().Read(at, size)
	if !ok {
		panic("the module passed an address outside its memory")
	}
	return data
}

func verify(_ context.Context, m api.Module, key, keySize, message, messageSize, signature, signatureSize uint32) uint32 {
	if isValid(view(m, key, keySize), view(m, message, messageSize), view(m, signature, signatureSize)) {
		return 1
	}
	return 0
}

// isValid verifies a P-256 or RSA signature. Without a signature, it reports whether the key is a point of P-256.
func isValid(key, message, signature []byte) bool {
	const pointSize, scalarSize = 65, 32
	number := func(data []byte) *big.Int { return new(big.Int).SetBytes(data) }
	digest := sha256.Sum256(message)
	if len(key) != pointSize {
		return rsa.VerifyPKCS1v15(&rsa.PublicKey{N: number(key), E: 65537}, crypto.SHA256, digest[:], signature) == nil
	}
	point, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), key)
	if err != nil || len(signature) == 0 {
		return err == nil
	}
	return len(signature) == 2*scalarSize &&
		ecdsa.Verify(point, digest[:], number(signature[:scalarSize]), number(signature[scalarSize:]))
}

// The results of sha256Start and sha256Finish.
const (
	declined = iota
	accepted
	fileChanged
)

// The context of a call has a hasher only if the call may read this machine's files.
type hasherKey struct{}

func sha256Start(ctx context.Context, m api.Module, path, pathSize uint32, at, size int64) uint32 {
	h, ok := ctx.Value(hasherKey{}).(*hasher)
	name := string(view(m, path, pathSize))
	if ok && isOnHost(name) && h.start(part{name, at, size}) {
		return accepted
	}
	return declined
}

func sha256Finish(ctx context.Context, m api.Module, path, pathSize uint32, at, size int64, to uint32) uint32 {
	digest, err := ctx.Value(hasherKey{}).(*hasher).finish(part{string(view(m, path, pathSize)), at, size})
	switch {
	case ctx.Err() != nil:
		panic(ctx.Err())
	case errors.Is(err, errChanged):
		return fileChanged
	case err != nil:
		return declined // The module reads the file itself, and reports the error.
	}
	copy(view(m, to, sha256.Size), digest)
	return accepted
}
