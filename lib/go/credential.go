package tally

// This file makes the bearer credentials that a key signs, which docs/spec/formats.md defines.

import (
	"bytes"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/asn1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

type credentialKind struct {
	prefix, tag string
	life        time.Duration
}

var (
	readCredential   = credentialKind{"tally_read.", "tally/read/v1", 8 * time.Hour}
	uploadCredential = credentialKind{"tally_key.", "tally/documents/v1", 10 * time.Minute}
)

// renewalMargin is the remaining life below which a credential for reading is replaced.
const renewalMargin = time.Hour

// A userKey is the key of TALLY_KEY, which gives access to one ledger at one origin.
type userKey struct {
	ledger Hash
	origin string
	name   string
	signer signer
	err    error  // why there is no signer
	saved  string // for a locked key, the file in which "tally" saves its credential

	mu         sync.Mutex
	credential string
	until      time.Time
}

// loadUserKey keeps any error for later, because a client with a token may never need the key.
func loadUserKey(path string, ledger Hash, origin string) *userKey {
	key, name, err := loadNamedKey(path)
	k := &userKey{ledger: ledger, origin: origin, name: name}
	if err == nil {
		k.signer, err = newSigner(key)
	}
	if k.err = err; k.isLocked() {
		k.saved = savedCredentialPath(origin, path)
	}
	return k
}

// isLocked reports whether the key is encrypted or held by another program.
func (k *userKey) isLocked() bool { return errors.Is(k.err, errKeyLocked) }

// forReading returns the credential for every request but an upload.
func (k *userKey) forReading(now time.Time) (string, error) {
	if k.isLocked() {
		return k.readSaved(now)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	// Round drops the monotonic clock, which stops while the machine sleeps.
	if now = now.Round(0); k.err == nil && k.until.Sub(now) < renewalMargin {
		credential, err := k.sign(readCredential, k.signer, now)
		if err != nil {
			return "", err
		}
		k.credential, k.until = credential, now.Add(readCredential.life)
	}
	return k.credential, k.err
}

// discard reports whether the refused header had a credential that the key can replace.
func (k *userKey) discard(authorization string) bool {
	if k == nil || k.err != nil || !strings.HasPrefix(authorization, "Bearer "+readCredential.prefix) {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.until = time.Time{}
	return true
}

// sign returns a credential for the key's ledger and origin.
func (k *userKey) sign(kind credentialKind, s signer, now time.Time) (string, error) {
	fields := binary.BigEndian.AppendUint64(slices.Clone(k.ledger[:]), uint64(now.Add(kind.life).Unix()))
	origin := sha256.Sum256([]byte(k.origin))
	signature, err := s.signMessage(slices.Concat([]byte(kind.tag+"\x00"), fields, origin[:]))
	if err == nil && s.isP256() {
		signature, err = compactSignature(signature)
	}
	if err != nil {
		return "", errorf(ErrSignature, "the key cannot sign a credential: %w", err)
	}
	encoded := slices.Concat(fields, []byte{byte(len(s.public))}, s.public, signature, []byte(k.origin))
	return kind.prefix + base64.StdEncoding.EncodeToString(encoded), nil
}

// compactSignature converts an ECDSA signature from DER to r || s, with the lower of the two valid s.
func compactSignature(der []byte) ([]byte, error) {
	var signature struct{ R, S *big.Int }
	order := elliptic.P256().Params().N
	if _, err := asn1.Unmarshal(der, &signature); err != nil || signature.R.CmpAbs(order) >= 0 || signature.S.CmpAbs(order) >= 0 {
		return nil, errors.New("its signature is not a P-256 signature in DER")
	}
	if other := new(big.Int).Sub(order, signature.S); other.Cmp(signature.S) < 0 {
		signature.S = other
	}
	return append(signature.R.FillBytes(make([]byte, 32)), signature.S.FillBytes(make([]byte, 32))...), nil
}

// savedCredentialPath returns "" if "tally" cannot have saved a credential.
func savedCredentialPath(origin, keyPath string) string {
	folder := userFolder("XDG_DATA_HOME", ".local/share")
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(keyPath) {
		keyPath = dir + "/" + keyPath // filepath.Abs would remove ".." before links are resolved
	}
	keyPath, err := filepath.EvalSymlinks(keyPath)
	if err != nil || folder == "" {
		return ""
	}
	return filepath.Join(folder, "logins", fmt.Sprintf("%x", sha256.Sum256([]byte(origin+" "+keyPath))))
}

func (k *userKey) readSaved(now time.Time) (string, error) {
	if info, err := os.Stat(k.saved); err == nil && (hasOtherOwner(info) || permits(info, 0o077)) {
		return "", errorf(ErrAccess, "other users can access the saved credential %s; delete it, and run 'tally status'", k.saved)
	}
	text, _ := os.ReadFile(k.saved) // every failure has the same remedy
	encoded, isForReading := strings.CutPrefix(string(text), readCredential.prefix)
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	expiry, isForLedger := bytes.CutPrefix(decoded, k.ledger[:])
	if err != nil || !isForReading || !isForLedger || len(expiry) < 8 || binary.BigEndian.Uint64(expiry) <= uint64(now.Unix()) {
		return "", errorf(ErrAccess, "the key is encrypted or held by another program, and its saved credential is missing "+
			"or has expired; run any 'tally' command that reads, such as 'tally status'")
	}
	return string(text), nil
}
