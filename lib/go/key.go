package tally

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"tally.example/tally.git/lib/go/tallypb"
)

// keyTypeP256 is the first byte of a P-256 public key in the ledger's encoding.
const keyTypeP256 = 1

var errKeyLocked = errors.New("the key is encrypted or held by another program")

// LoadKey reads a key file and calls [ParseKey].
func LoadKey(path string) (crypto.Signer, error) {
	key, _, err := loadNamedKey(path)
	return key, err
}

func loadNamedKey(path string) (key crypto.Signer, name string, err error) {
	if path == "" {
		return nil, "", errorf(ErrInvalid, "the path of the key file is empty; if it comes from TALLY_KEY, export that variable")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, "", pathError("the key file", err)
	}
	if key, err = ParseKey(text); err != nil {
		return nil, "", fmt.Errorf("%s: %w", path, err)
	}
	return key, keyFields(text)["name"], nil
}

func keyFields(text []byte) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		fields[name] = value
	}
	return fields
}

// ParseKey parses a user's unencrypted key file. For a key in a key service or a device, use that
// service's own [crypto.Signer].
func ParseKey(text []byte) (crypto.Signer, error) {
	fields := keyFields(text)
	version := fields["tally-key"]
	if version != "v1" && version != "v2" || fields["kind"] != "user" {
		return nil, errorf(ErrMalformed, "the text is not a user's secret key file; give the key itself, and not its .pub file")
	}
	if fields["seed"] == "" {
		return nil, errorf(ErrInvalid, "%w; use an unencrypted key file or another crypto.Signer", errKeyLocked)
	}
	seed, err := hex.DecodeString(fields["seed"])
	if err != nil || len(seed) != ed25519.SeedSize {
		return nil, errorf(ErrMalformed, "the key's seed is not 64 hex digits")
	}
	var key crypto.Signer = ed25519.NewKeyFromSeed(seed)
	if version == "v1" {
		return key, nil
	}
	if len(fields["key"]) != hex.EncodedLen(ed25519.PublicKeySize) {
		if key, err = ecdsa.ParseRawPrivateKey(elliptic.P256(), seed); err != nil {
			return nil, errorf(ErrMalformed, "the key's seed is not a P-256 scalar")
		}
	}
	if s, err := newSigner(key); err != nil || hex.EncodeToString(s.public) != fields["key"] {
		return nil, errorf(ErrMalformed, "the key's seed does not belong to its public key")
	}
	return key, nil
}

// A signer is a key, with its public key and id as the ledger encodes them.
type signer struct {
	key     crypto.Signer
	public  []byte
	id      Hash
	meaning tallypb.Meaning
}

func newSigner(key crypto.Signer) (signer, error) {
	if key == nil {
		return signer{}, errorf(ErrInvalid, "the signing key is nil")
	}
	switch public := key.Public().(type) {
	case ed25519.PublicKey:
		return signer{key: key, public: public, id: taggedHash("tally/key/v1", public)}, nil
	case *ecdsa.PublicKey:
		if point, err := public.Bytes(); err == nil && public.Curve == elliptic.P256() {
			typed := append([]byte{keyTypeP256}, point...)
			return signer{key: key, public: typed, id: taggedHash("tally/key/v2", typed)}, nil
		}
	}
	return signer{}, errorf(ErrInvalid, "the signing key (%T) is neither Ed25519 nor ECDSA on P-256", key.Public())
}

// sign signs an event as a batch of one. The server converts an ECDSA signature from DER.
func (s signer) sign(ledger, event Hash) ([]byte, error) {
	batchSize := [8]byte{7: 1}
	return s.signMessage(slices.Concat([]byte("tally/sign/v1\n"), ledger[:], []byte{byte(s.meaning)}, batchSize[:], event[:]))
}

func (s signer) isP256() bool { return len(s.public) != ed25519.PublicKeySize }

// signMessage returns an Ed25519 signature, or an ECDSA signature in DER.
func (s signer) signMessage(message []byte) ([]byte, error) {
	if !s.isP256() {
		return s.key.Sign(rand.Reader, message, crypto.Hash(0))
	}
	digest := sha256.Sum256(message)
	return s.key.Sign(rand.Reader, digest[:], crypto.SHA256)
}

// taggedHash returns H(tag || 0x00 || parts).
func taggedHash(tag string, parts ...[]byte) Hash {
	h := sha256.New()
	h.Write([]byte(tag + "\x00"))
	for _, part := range parts {
		h.Write(part)
	}
	return Hash(h.Sum(nil))
}
