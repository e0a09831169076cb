package verifier_test

import (
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	tally "tally.example/tally.git/lib/go"
	"tally.example/tally.git/lib/go/internal/tallytest"
)

var (
	mebibytes = flag.Int("mebibytes", 1024, "size of the large model in BenchmarkCheck")
	shards    = flag.Int("shards", 4, "number of its files")
)

func require(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// writeModel writes sparse safetensors files with tensors of 1 MiB.
func writeModel(b *testing.B, folder string) {
	require(b, os.Mkdir(folder, 0o700))
	require(b, os.WriteFile(folder+"/config.json", []byte(`{"model_type": "llama"}`), 0o600))
	count := int64(*mebibytes / *shards)
	for shard := 1; shard <= *shards; shard++ {
		var tensors []string
		for n := range count {
			tensors = append(tensors,
				fmt.Sprintf(`"t%d.%d":{"dtype":"U8","shape":[1048576],"data_offsets":[%d,%d]}`, shard, n, n<<20, (n+1)<<20))
		}
		header := "{" + strings.Join(tensors, ",") + "}"
		start := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header...)
		path := fmt.Sprintf("%s/model-%05d-of-%05d.safetensors", folder, shard, *shards)
		require(b, os.WriteFile(path, start, 0o600))
		require(b, os.Truncate(path, int64(len(start))+count<<20))
	}
}

// BenchmarkCheck compares a check in Go with "tally check". Run it without any test, so that its first check
// includes the compilation of the module.
func BenchmarkCheck(b *testing.B) {
	ledger := tallytest.Start(b)
	writeModel(b, ledger.Path("large"))
	for _, folder := range []string{"adapter", "large"} {
		version := "scorer/" + folder
		ledger.Run(b, "register", version, "--base=tiny-llama", folder)
		ledger.Run(b, "request", version, "--environment=production")
		ledger.Run(b, "approve", version, "--key=bob")
		ledger.Run(b, "promote", version, "--key=carol", "--environment=production")
	}
	var client *tally.Client
	inGo := func(b *testing.B, folder string) {
		_, err := client.Check(b.Context(), tally.Question{Environment: "production", Dir: ledger.Path(folder)})
		require(b, err)
	}
	inCommand := func(b *testing.B, folder string) {
		command := ledger.Command("check", "--environment=production", folder)
		command.Env = append(command.Env, "TALLY_DIGESTS="+os.Getenv("TALLY_DIGESTS"))
		require(b, command.Run())
	}

	b.ResetTimer()
	trust, err := tally.LoadTrust(b.Context(), ledger.TrustFile)
	require(b, err)
	client, err = tally.NewClient(ledger.URL, trust, tally.WithToken(ledger.Token))
	require(b, err)
	inGo(b, "adapter")
	fmt.Println("first check of the process:", b.Elapsed())

	for _, load := range []struct{ name, folder, digests string }{
		{"adapter", "adapter", "off"},
		{"large-first", "large", "off"},
		{"large-repeated", "large", ledger.Path("kept")},
	} {
		b.Setenv("TALLY_DIGESTS", load.digests)
		if load.digests != "off" {
			inGo(b, load.folder)
		}
		for name, check := range map[string]func(*testing.B, string){"go": inGo, "command": inCommand} {
			b.Run(load.name+"/"+name, func(b *testing.B) {
				for b.Loop() {
					check(b, load.folder)
				}
			})
		}
	}
}
