package tally

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// fromTrust marks an address that only a trust file names. "tally" passes that form to its child processes.
const fromTrust = "trust+"

var (
	serverScheme = regexp.MustCompile(`^(trust\+)?(?i:https?)://`)
	serverLine   = regexp.MustCompile(`(?m)^[ \t]*#[ \t]+tally-documents[ \t]+((?i:https?)://\S+)`)
)

// Connect returns a client with the settings that "tally join" or "tally setup" saved: the
// server's address, the trust file, any private certificate, and the key, which gives access as far
// as its roles allow. It resolves the settings once, and sends no request.
//
// TALLY_CONTEXT selects a context other than the current one. Variables such as TALLY_KEY override
// the context, and options override both. If TALLY_CLUSTER, TALLY_GATEWAY or TALLY_TRUST is set
// without TALLY_CONTEXT, no context applies. A token in TALLY_TOKEN or TALLY_TOKEN_FILE is sent in
// place of the key's credential.
func Connect(ctx context.Context, options ...Option) (*Client, error) {
	settings, err := loadSettings()
	if err != nil {
		return nil, err
	}
	if settings["TALLY_TRUST"] == "" {
		return nil, errorf(ErrInvalid, "no context or variable names a trust file; run 'tally join', or set TALLY_CONTEXT or TALLY_TRUST")
	}
	trust, err := LoadTrust(ctx, settings["TALLY_TRUST"])
	if err != nil {
		return nil, err
	}
	address, isFromTrust := strings.CutPrefix(chooseServer(settings["TALLY_CLUSTER"], trust), fromTrust)
	origin, path, err := parseServer(address)
	if err != nil {
		return nil, err
	}
	c, err := NewClient(origin+path, trust, options...)
	if err != nil {
		return nil, err
	}
	if file := settings["TALLY_LOG_CA"]; file != "" && c.http.Transport == nil {
		if c.http.Transport, err = transportTrusting(file); err != nil {
			return nil, err
		}
	}
	// The trust file may come from another organisation, whose server must not get this user's token.
	if c.token == nil && !isFromTrust {
		c.token = tokenOfEnvironment(origin)
	}
	// A signer for jobs has a URL, and signs no credential.
	if file := settings["TALLY_KEY"]; file != "" && !strings.Contains(file, "://") {
		c.key = loadUserKey(file, trust.ledgerID, origin)
		if c.token == nil && c.key.err != nil && !c.key.isLocked() {
			return nil, c.key.err
		}
	}
	return c, nil
}

// Writer returns a [Writer] with the key that [Connect] found, which must be unencrypted. Like the
// tally command, it acts as the principal that the key file names. For another, use [Client.NewWriter].
func (c *Client) Writer() (*Writer, error) {
	if c.key == nil {
		return nil, errorf(ErrInvalid, "the client has no key file; call Connect with a context or TALLY_KEY, or pass a key to NewWriter")
	}
	if c.key.err != nil {
		return nil, c.key.err
	}
	return c.NewWriter(c.key.name, c.key.signer.key)
}

// chooseServer returns the first address of a server, or "". This module cannot use nodes.
func chooseServer(cluster string, trust *Trust) string {
	if serverScheme.MatchString(cluster) {
		return cluster
	}
	var named string
	if line := serverLine.FindSubmatch(trust.text); line != nil {
		named = fromTrust + string(line[1])
	}
	return cmp.Or(variable("TALLY_GATEWAY"), named)
}

// parseServer splits a server's address. The origin is in lower case, and has no default port.
func parseServer(address string) (origin, path string, err error) {
	if address == "" {
		return "", "", errorf(ErrInvalid, "neither the settings nor the trust file name a server; set TALLY_GATEWAY to its URL")
	}
	parsed, err := url.Parse(address)
	if err != nil || !serverScheme.MatchString(address) || parsed.Hostname() == "" || strings.ContainsAny(address, "@,?#") {
		// The message omits the address, which may contain a password.
		return "", "", errorf(ErrInvalid, "the server's address is not valid; give one address of the form https://HOST[:PORT][/PATH]")
	}
	host := strings.ToLower(parsed.Hostname())
	if ip, _ := netip.ParseAddr(host); parsed.Scheme != "https" && host != "localhost" && !ip.IsLoopback() {
		return "", "", errorf(ErrInvalid, "http:// is allowed only for a server on this machine; use https://%s", parsed.Host)
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[parsed.Scheme]
	authority := strings.TrimSuffix(strings.TrimSuffix(parsed.Host, defaultPort), ":")
	return parsed.Scheme + "://" + strings.ToLower(authority), parsed.EscapedPath(), nil
}

// transportTrusting returns a transport that trusts only the certificates in a PEM file.
func transportTrusting(path string) (http.RoundTripper, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, pathError("the file of TALLY_LOG_CA", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, errorf(ErrMalformed, "%s has no certificate; set TALLY_LOG_CA to a PEM file", path)
	}
	return &http.Transport{
		Proxy:             http.ProxyFromEnvironment,
		TLSClientConfig:   &tls.Config{RootCAs: roots},
		ForceAttemptHTTP2: true,
		IdleConnTimeout:   90 * time.Second,
	}, nil
}

// tokenOfEnvironment returns the source of the user's token for an origin, or nil.
func tokenOfEnvironment(origin string) func() ([]byte, error) {
	if token := variable("TALLY_TOKEN"); token != "" {
		return func() ([]byte, error) { return []byte(token), nil }
	}
	path := variable("TALLY_TOKEN_FILE")
	if path == "" {
		return nil
	}
	return func() ([]byte, error) { return readToken(path, origin) }
}

// readToken returns the first token for an origin from a file of lines "TOKEN" or "URL TOKEN".
func readToken(path, origin string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil { // the path may be the token itself by mistake, so it is not repeated
		return nil, errorf(ErrInvalid, "cannot read the file of TALLY_TOKEN_FILE: %w", errors.Unwrap(err))
	}
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case len(words) == 1 && !serverScheme.MatchString(words[0]):
			return []byte(words[0]), nil
		case len(words) == 2 && serverScheme.MatchString(words[0]):
			if bound, _, _ := parseServer(words[0]); bound == origin {
				return []byte(words[1]), nil
			}
		default:
			return nil, errorf(ErrInvalid, "cannot use TALLY_TOKEN_FILE; each line must be a token, or a URL and a token")
		}
	}
	return nil, nil
}
