// Register registers an adapter through a gateway that it does not trust (docs/guides/gateway.md).
//
//	register KEY_FILE ACTOR MODEL VERSION BASE DIR
//
// It reads TALLY_GATEWAY (a URL), TALLY_TOKEN and TALLY_TRUST (a file) from the environment, and runs
// `tally adapter root`.
package main

//go:generate go build google.golang.org/protobuf/cmd/protoc-gen-go
//go:generate protoc -I ../../../proto --plugin=protoc-gen-go=./protoc-gen-go --go_out=. --go_opt=module=register,Mevent.proto=register/pb,Mledger.proto=register/pb event.proto ledger.proto

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"time"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"
	"google.golang.org/protobuf/proto"

	"register/pb"
)

type object = map[string]any

// With unusual spacing, only a well-formed line is an expiry; other text is a comment.
var expiry = regexp.MustCompile(`(?m)^# tally expires (\w+)|^[ \t]*#[ \t]*tally[ \t]+expires[ \t]+([1-9]\d*)[ \t\r]*(?:#|$)`)

func main() {
	log.SetFlags(0)
	require(len(os.Args) == 7, "usage: register KEY_FILE ACTOR MODEL VERSION BASE DIR")
	keyFile, actor, model, version, base, dir := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6]
	trust := must(os.ReadFile(os.Getenv("TALLY_TRUST")))
	ledgerID := must(hex.DecodeString(setting(trust, "# tally ledger")))
	require(len(ledgerID) == 32, "the trust file has no ledger id")
	if expires := expiry.FindStringSubmatch(string(trust)); expires != nil {
		require(time.Now().Unix() < must(strconv.ParseInt(expires[1]+expires[2], 10, 64)), "the trust file has expired")
	}
	seed := must(hex.DecodeString(setting(must(os.ReadFile(keyFile)), "seed")))
	require(len(seed) == 32, keyFile+" is not an unencrypted Ed25519 key file")
	key := ed25519.NewKeyFromSeed(seed)
	publicKey := key.Public().(ed25519.PublicKey)
	keyID := sha256.Sum256(slices.Concat([]byte("tally/key/v1\x00"), publicKey))
	files, pickle := describe(dir)
	primary, secondary := files.Weights.Primary, files.Weights.Secondary

	// 1. Get a draft, unless an earlier attempt stored one.
	name := model + "-" + version
	event, err := os.ReadFile(name + ".event")
	fresh := errors.Is(err, fs.ErrNotExist)
	if fresh {
		var draft struct {
			Event    []byte
			Expected struct{ Verdict, Why string }
		}
		post("/v1/drafts", &draft, object{
			"command": "register", "actor": actor,
			"options": object{"model": model, "version": version, "base": base},
			"artifact": object{"manifest_root": files.Root, "pickle": pickle, "behaviour": files.Behaviour,
				"weights": object{"primary": primary, "secondary": secondary}},
			"signers": []object{{"public_key": hex.EncodeToString(publicKey)}},
		})
		require(draft.Expected.Verdict == "allow", "the ledger would deny the event: "+draft.Expected.Why)
		event = draft.Event
	}

	// 2. Encode the intent and compare the bytes, which also refuses unknown fields. Three values
	// come from the draft: the id, the time, and a hash that the ledger checks against the base.
	var draft pb.Event
	check(proto.Unmarshal(event, &draft))
	require(len(draft.Refs) == 1, "the draft differs from the intent")
	intent := &pb.Event{
		Schema: 1, LedgerId: ledgerID, EventId: draft.EventId, ClaimedTimeMs: draft.ClaimedTimeMs,
		Subject:         "model/" + model + "/version/" + version,
		Actor:           "principal/" + actor,
		RequiredSigners: []*pb.RequiredSigner{{KeyId: keyID[:], Meaning: pb.Meaning_MEANING_AUTHOR}},
		Artifacts: []*pb.Artifact{{Role: "adapter", ManifestRoot: must(hex.DecodeString(files.Root)),
			Aliases: slices.Concat(aliases("weights-primary", primary), aliases("weights-secondary", secondary),
				aliases("behaviour", []string{files.Behaviour}))}},
		Refs: []*pb.Ref{{Rel: pb.Rel_REL_BASE, EventHash: draft.Refs[0].EventHash}},
		Payload: &pb.Event_VersionRegistered{VersionRegistered: &pb.VersionRegistered{
			Kind: pb.VersionKind_VERSION_KIND_ADAPTER, BaseModel: "base/" + base, Pickle: pickle,
		}},
	}
	require(bytes.Equal(must(proto.Marshal(intent)), event), "the draft differs from the intent")

	// 3. Store the bytes, so that a retry sends the same event.
	if fresh {
		age := time.Since(time.UnixMilli(int64(draft.ClaimedTimeMs)))
		require(age.Abs() < 5*time.Minute, "the draft's time differs from this machine's clock")
		file := must(os.OpenFile(name+".event", os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_SYNC, 0o600))
		must(file.Write(event))
		check(file.Close())
	}

	// 4. Sign the event as a batch of one, and send it.
	hash := tlog.RecordHash(event)
	message := slices.Concat([]byte("tally/sign/v1\n"), ledgerID, []byte{byte(pb.Meaning_MEANING_AUTHOR)},
		binary.BigEndian.AppendUint64(nil, 1), hash[:])
	var batch struct{ Outcomes [1]struct{ Receipt string } }
	post("/v1/batches", &batch, object{"events": [][]byte{event}, "signatures": []object{{
		"public_key": hex.EncodeToString(publicKey), "signature": hex.EncodeToString(ed25519.Sign(key, message)),
	}}})

	// 5. Verify the receipt, and that its record contains these bytes and the verdict "allow".
	receipt := []byte(batch.Outcomes[0].Receipt)
	var extra pb.ProofExtra
	check(proto.Unmarshal(must(torchwood.ProofExtraData(receipt)), &extra))
	if err := torchwood.VerifyProof(must(torchwood.ParsePolicy(trust)), tlog.RecordHash(extra.Record), receipt); err != nil {
		log.Fatal("the receipt is invalid: ", err)
	}
	var record pb.Record
	check(proto.Unmarshal(extra.Record, &record))
	require(bytes.Equal(record.GetEvent().GetEvent(), event), "the receipt is for another event")
	require(record.GetEvent().GetDecision().GetVerdict() == pb.Verdict_VERDICT_ALLOW, "the event was denied")
	check(os.WriteFile(name+".tlog-proof", receipt, 0o644))
	log.Printf("record %d: allowed; receipt in %s.tlog-proof", record.Index, name)
}

// folder is the output of `tally adapter root --json --files`.
type folder struct {
	Root      string `json:"manifest_root"`
	Weights   struct{ Primary, Secondary []string }
	Behaviour string
	Files     []struct{ Path string }
}

// describe returns a folder's digests, and whether a file in it is named like a pickle.
func describe(dir string) (files folder, pickle bool) {
	command := exec.Command("tally", "adapter", "root", "--json", "--files", "--", dir)
	command.Stderr = os.Stderr
	check(json.Unmarshal(must(command.Output()), &files))
	for _, file := range files.Files {
		pickle = pickle || regexp.MustCompile(`\.(bin|ckpt|pickle|pkl|pt|pth)$`).MatchString(file.Path)
	}
	return files, pickle
}

func aliases(kind string, digests []string) (list []*pb.Alias) {
	for _, digest := range digests {
		list = append(list, &pb.Alias{Kind: kind, Digest: must(hex.DecodeString(digest))})
	}
	return list
}

func post(path string, result any, body object) {
	request := must(http.NewRequest("POST", os.Getenv("TALLY_GATEWAY")+path, bytes.NewReader(must(json.Marshal(body)))))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+os.Getenv("TALLY_TOKEN"))
	response := must((&http.Client{Timeout: time.Minute}).Do(request))
	defer response.Body.Close()
	text := must(io.ReadAll(response.Body))
	require(response.StatusCode == 200, path+": status "+strconv.Itoa(response.StatusCode)+": "+string(text))
	check(json.Unmarshal(text, result))
}

// setting returns the word that follows a name at the start of a line, or "".
func setting(text []byte, name string) string {
	if found := regexp.MustCompile(`(?m)^` + name + ` (\w+)`).FindSubmatch(text); found != nil {
		return string(found[1])
	}
	return ""
}

func require(condition bool, message string) {
	if !condition {
		log.Fatal(message)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
