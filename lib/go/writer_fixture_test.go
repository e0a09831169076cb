package tally

import (
	"crypto"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"tally.example/tally.git/lib/go/internal/tallytest"
	"tally.example/tally.git/lib/go/tallypb"
)

func init() { firstPause = time.Millisecond }

// A fixture is a sandbox with Alice's writer, whose responses a test can change.
type fixture struct {
	*tallytest.Ledger
	client *Client
	alice  *Writer
	key    countingKey
	change atomic.Pointer[func(*http.Request, *httptest.ResponseRecorder)]
}

type countingKey struct {
	crypto.Signer
	uses atomic.Int32
}

func (k *countingKey) Sign(random io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	k.uses.Add(1)
	return k.Signer.Sign(random, message, opts)
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Ledger: tallytest.Start(t)}
	url := f.Proxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		response := httptest.NewRecorder()
		next.ServeHTTP(response, r)
		if change := f.change.Load(); change != nil {
			(*change)(r, response)
		}
		w.WriteHeader(response.Code)
		response.Body.WriteTo(w)
	})
	f.client = need(NewClient(url, need(LoadTrust(t.Context(), f.TrustFile)), WithToken(f.Token)))
	f.key.Signer = need(LoadKey(f.Path("alice")))
	f.alice = need(f.client.NewWriter("alice", &f.key))
	return f
}

// alter changes the responses below a path, until the test ends or calls alter again.
func (f *fixture) alter(t *testing.T, path string, change func(*httptest.ResponseRecorder)) {
	filtered := func(r *http.Request, response *httptest.ResponseRecorder) {
		if strings.HasPrefix(r.URL.Path, path) {
			change(response)
		}
	}
	f.change.Store(&filtered)
	t.Cleanup(func() { f.change.Store(nil) })
}

// replace makes the server answer with a fixed body.
func (f *fixture) replace(t *testing.T, path string, body []byte) {
	f.alter(t, path, func(response *httptest.ResponseRecorder) {
		response.Code = http.StatusOK
		response.Body.Reset()
		response.Body.Write(body)
	})
}

func (f *fixture) writer(name string) *Writer {
	return need(f.client.NewWriter(name, need(LoadKey(f.Path(name)))))
}

func (f *fixture) adapter(version string) Registration {
	return Registration{Version: version, Base: "tiny-llama", Dir: f.Path("adapter")}
}

func (f *fixture) wantRecords(t *testing.T, subject string, want int) {
	t.Helper()
	log := f.Run(t, "log", "--fresh") // --subject would refuse a subject without records
	if got := strings.Count(log, " "+subject+" by ") + strings.Count(log, " "+subject+"/"); got != want {
		t.Errorf("%s has %d records, want %d", subject, got, want)
	}
}

func newModel(name string) *tallypb.Event {
	return &tallypb.Event{Subject: "model/" + name, Payload: &tallypb.Event_ModelCreated{ModelCreated: &tallypb.ModelCreated{
		Name: name, Owner: "principal/alice", RiskTier: tallypb.RiskTier_RISK_TIER_LOW,
	}}}
}

func newEvaluation(version string) Evaluation {
	return Evaluation{
		Version: version, Category: tallypb.Category_CATEGORY_QUALITY, Suite: "smoke", Tests: leafHash([]byte("tests")),
		Metrics: []Metric{{Name: "loss", Value: -12.5}, {Name: "acc", Value: 0.93}, {Name: "acc", Group: "lang=de"}},
		Report:  []byte("all is well"), RanAgain: true,
	}
}

func need[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

// variants returns copies of a message that differ in one place, by the path of that place. Every
// field is set or changed, every present field is cleared, every list gets a further element, and
// every message gets an unknown field.
func variants[M proto.Message](original M) map[string]M {
	all := map[string]M{}
	clone := func(name string) protoreflect.Message {
		all[name] = proto.Clone(original).(M)
		return all[name].ProtoReflect()
	}
	clone("unknown").SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1))
	message := original.ProtoReflect()
	for i := range message.Descriptor().Fields().Len() {
		field := message.Descriptor().Fields().Get(i)
		name := string(field.Name())
		if message.Has(field) {
			clone(name + ".cleared").Clear(field)
		} else if field.Message() != nil && !field.IsList() {
			clone(name + ".set").Mutable(field)
			continue
		}
		if !field.IsList() {
			for path, value := range otherValues(message.Get(field)) {
				clone(name+"."+path).Set(field, value)
			}
			continue
		}
		list := clone(name + ".appended").Mutable(field).List()
		list.Append(list.NewElement())
		if message.Has(field) {
			for path, value := range otherValues(list.Get(0)) {
				clone(name+"."+path).Mutable(field).List().Set(0, value)
			}
		}
	}
	return all
}

func otherValues(value protoreflect.Value) map[string]protoreflect.Value {
	var other any
	switch v := value.Interface().(type) {
	case protoreflect.Message:
		all := map[string]protoreflect.Value{}
		for path, message := range variants(v.Interface()) {
			all[path] = protoreflect.ValueOfMessage(message.ProtoReflect())
		}
		return all
	case []byte:
		hash := leafHash(v)
		other = hash[:]
	case string:
		other = v + "x"
	case bool:
		other = !v
	case protoreflect.EnumNumber:
		other = v + 1
	case int32:
		other = v + 1
	case int64:
		other = v + 1
	case uint32:
		other = v + 1
	case uint64:
		other = v + 1
	}
	return map[string]protoreflect.Value{"changed": protoreflect.ValueOf(other)}
}
