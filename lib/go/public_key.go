package tally

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// ParsePublicKey parses the .pub file of an Ed25519 or P-256 key, for [AwaitCosigner].
func ParsePublicKey(text []byte) (crypto.PublicKey, error) {
	const verifierKeyEd25519 = 1
	words := strings.Fields(strings.TrimPrefix(string(text), "\ufeff"))
	if len(words) == 6 && words[0] == "tally-public" && words[1] == "v2" && words[4] == "key" {
		if key, err := hex.DecodeString(words[5]); err == nil && key[0] == keyTypeP256 {
			if public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), key[1:]); err == nil {
				return public, nil
			}
		}
	}
	if parts := strings.SplitN(strings.Join(words, " "), "+", 3); len(parts) == 3 {
		key, err := base64.StdEncoding.DecodeString(parts[2])
		if err == nil && len(key) == 1+ed25519.PublicKeySize && key[0] == verifierKeyEd25519 {
			return ed25519.PublicKey(key[1:]), nil
		}
	}
	return nil, errorf(ErrMalformed, "the text is not the .pub file of a user's Ed25519 or P-256 key")
}
