package tally

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

const (
	maxResponseSize = 32 << 20    // in bytes, after decompression
	requestTimeout  = time.Minute // longer than the server's longest wait

	defaultProofAge = 10 * time.Minute
)

// A Client uses the HTTP API of "tally serve" or "tally gateway", and verifies the
// responses against a trust file. It is safe for concurrent use, and needs no closing.
type Client struct {
	url   string
	trust *Trust
	token func() ([]byte, error) // or nil
	key   *userKey               // or nil
	http  http.Client
	now   func() time.Time
	hub   watchHub
	seen  newestPosition // of the checks so far

	maxProofAge time.Duration
}

// An Option configures a [Client].
type Option func(*Client)

// WithToken sets the bearer token, which "tally gateway token" creates.
func WithToken(token string) Option {
	return func(c *Client) { c.token = func() ([]byte, error) { return []byte(token), nil } }
}

// WithTokenFile reads the bearer token from a file before each request. It suits a JWT
// that is replaced regularly, such as that of a Kubernetes service account.
func WithTokenFile(path string) Option {
	return func(c *Client) { c.token = func() ([]byte, error) { return os.ReadFile(path) } }
}

// WithHTTPClient sends requests through a copy of client, for example to present a
// certificate. The copy follows no redirects. By default, a request uses
// [http.DefaultTransport] and times out after one minute.
func WithHTTPClient(client *http.Client) Option {
	return func(c *Client) {
		if client != nil {
			c.http = *client
		}
	}
}

// WithMaxProofAge shortens the 10 minutes for which [Client.Check] accepts a server's proof.
// The age must be at least a second. An honest proof can be a minute old, or older with outside
// witnesses, so a limit below two minutes can give [ErrStale] for an approved artifact.
func WithMaxProofAge(age time.Duration) Option {
	return func(c *Client) { c.maxProofAge = age }
}

// NewClient returns a client of the server at serverURL, such as
// "https://tally.acme.example". It sends no request. Unlike [Connect], it takes no settings
// from a context or the environment.
func NewClient(serverURL string, trust *Trust, options ...Option) (*Client, error) {
	parsed, err := url.Parse(serverURL)
	if err != nil || parsed.Host == "" || strings.ContainsAny(serverURL, "?#") ||
		(parsed.Scheme != "http" && parsed.Scheme != "https") {
		// The message omits the URL, which may contain a password.
		return nil, errorf(ErrInvalid, "the server's URL is not http[s]://HOST[:PORT][/PATH]; "+
			"give the URL of 'tally serve' or 'tally gateway', and not that of a node")
	}
	if trust == nil || len(trust.text) == 0 {
		return nil, errorf(ErrInvalid, "the client has no trust file; read one with LoadTrust")
	}
	c := &Client{
		url:   strings.TrimSuffix(strings.TrimRight(serverURL, "/"), "/v1"),
		trust: trust.forClient(),
		http:  http.Client{Timeout: requestTimeout},
		now:   time.Now,

		maxProofAge: defaultProofAge,
	}
	for _, option := range options {
		option(c)
	}
	if c.maxProofAge < time.Second || c.maxProofAge > defaultProofAge {
		return nil, errorf(ErrInvalid, "the maximum age of a proof is %v; give 1 second to 10 minutes", c.maxProofAge)
	}
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}
	return c, nil
}

// call sends one request. The body in is nil, an upload, or a value to encode as JSON.
// Unless out is nil, it receives the JSON response, even that of an error.
// A *[]byte receives the body as it is.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	response, err := c.send(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseSize+1))
	if err != nil {
		return transportError(err)
	}
	if len(body) > maxResponseSize {
		return errorf(ErrTooLarge, "the response to %s exceeds %d MiB", path, maxResponseSize>>20)
	}
	if err := checkRelease(path, response.StatusCode, body); err != nil {
		return err
	}
	if raw, ok := out.(*[]byte); ok {
		*raw = body
	} else if out != nil {
		err = json.Unmarshal(body, out)
	}
	if response.StatusCode/100 != 2 {
		return responseError(path, response.StatusCode, body)
	}
	if err != nil {
		return errorf(ErrMalformed, "cannot decode the response to %s: %v", path, err)
	}
	return nil
}

// send repeats the request once with a new credential, if the server refuses that of the key.
func (c *Client) send(ctx context.Context, method, path string, in any) (*http.Response, error) {
	for isFirst := true; ; isFirst = false {
		request, err := c.newRequest(ctx, method, path, in)
		if errors.As(err, new(*Error)) {
			return nil, err
		}
		if err != nil {
			return nil, errorf(ErrInvalid, "cannot make the request for %s: %w", path, err)
		}
		response, err := c.http.Do(request)
		if err != nil {
			return nil, transportError(err)
		}
		if response.StatusCode != http.StatusUnauthorized || !isFirst || !c.key.discard(request.Header.Get("Authorization")) {
			return response, nil
		}
		response.Body.Close()
	}
}

func (c *Client) newRequest(ctx context.Context, method, path string, in any) (*http.Request, error) {
	header := http.Header{}
	var body []byte
	if raw, ok := in.(upload); ok {
		body = raw.content
		header.Set("Content-Type", "application/octet-stream")
	} else if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return nil, err
		}
		header.Set("Content-Type", "application/json")
	}
	credential, err := c.credential(in)
	if err != nil {
		return nil, err
	}
	if credential != "" {
		header.Set("Authorization", "Bearer "+credential)
	}
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	return request, nil
}

// credential returns the token, or else a credential of a key, or "", for a request with the body in.
func (c *Client) credential(in any) (string, error) {
	if c.token != nil {
		token, err := c.token()
		if token = bytes.TrimSpace(token); err != nil || len(token) > 0 {
			return string(token), err
		}
	}
	if c.key == nil {
		return "", nil
	}
	if raw, ok := in.(upload); ok {
		return c.key.sign(uploadCredential, raw.by, c.now())
	}
	return c.key.forReading(c.now())
}

func transportError(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errorf(ErrTimeout, "the server did not respond in time: %w", err)
	}
	return errorf(ErrIO, "the request to the server failed: %w", err)
}

// responseError converts the server's problem (RFC 9457), or the error page of a proxy.
func responseError(path string, status int, body []byte) error {
	var problem struct {
		Error
		Answer struct{ Cause Cause } // of a check's no
	}
	if json.Unmarshal(body, &problem) == nil && problem.Code > 0 {
		problem.HTTPStatus = status
		if errors.Is(problem.Code, ErrMayNotRun) {
			problem.Cause = problem.Answer.Cause
		}
		return &problem.Error
	}
	code := ErrIO
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		code = ErrAccess
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		code = ErrBusy
	case http.StatusGatewayTimeout:
		code = ErrTimeout
	}
	return &Error{
		Code:       code,
		HTTPStatus: status,
		Detail:     fmt.Sprintf("the response to %s has status %d, and is not Tally's", path, status),
		Remedy:     "check the server's URL and any proxy",
	}
}
