package tally

import "encoding/hex"

// A Hash is a SHA-256 value, such as a manifest root or the hash of an event.
// Its text form is 64 hexadecimal digits. The zero value means "none".
type Hash [32]byte

// ParseHash parses the text form of a hash.
func ParseHash(text string) (Hash, error) {
	decoded, err := hex.DecodeString(text)
	if err != nil || len(decoded) != len(Hash{}) {
		return Hash{}, errorf(ErrInvalid, "%.80q is not a hash of 64 hexadecimal digits", text)
	}
	return Hash(decoded), nil
}

// IsZero reports whether h is the zero value.
func (h Hash) IsZero() bool { return h == Hash{} }

// String returns the text form of h, in lower case.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// MarshalText implements [encoding.TextMarshaler].
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (h *Hash) UnmarshalText(text []byte) (err error) {
	*h, err = ParseHash(string(text))
	return err
}
