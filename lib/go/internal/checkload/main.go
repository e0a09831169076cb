//go:build unix

// Command checkload measures the cost of checks for tests/bench/go_checks, and prints it as JSON.
//
// It reads TALLY_TRUST, TALLY_GATEWAY and TALLY_TOKEN. Every check must give a yes.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"os"
	"runtime/pprof"
	"sync"
	"syscall"
	"time"

	tally "tally.example/tally.git/lib/go"
)

var (
	dir     = flag.String("dir", "", "the artifact's folder")
	root    = flag.String("root", "", "its manifest root, instead of a folder")
	callers = flag.Int("callers", 1, "the number of concurrent callers")
	checks  = flag.Int("checks", 1, "the number of checks by each caller")
	delay   = flag.Duration("delay", 0, "the time by which each request is delayed")
	cache   = flag.String("cache", "", "a folder for the compiled verifier")
	profile = flag.String("profile", "", "a file for a processor profile of the checks")
)

// A delayed transport simulates a slow server.
type delayed struct{ next http.RoundTripper }

func (d delayed) RoundTrip(request *http.Request) (*http.Response, error) {
	time.Sleep(*delay)
	return d.next.RoundTrip(request)
}

func require(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	require(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func main() {
	flag.Parse()
	ctx := context.Background()
	question := tally.Question{Environment: "production", Dir: *dir}
	if *root != "" {
		require(question.Root.UnmarshalText([]byte(*root)))
	}
	if *cache != "" {
		require(tally.UseCompilationCache(*cache))
	}
	trust, err := tally.LoadTrust(ctx, os.Getenv("TALLY_TRUST"))
	require(err)
	transport := delayed{&http.Transport{MaxConnsPerHost: 8, MaxIdleConnsPerHost: 8}}
	client, err := tally.NewClient(os.Getenv("TALLY_GATEWAY"), trust,
		tally.WithToken(os.Getenv("TALLY_TOKEN")), tally.WithHTTPClient(&http.Client{Transport: transport}))
	require(err)
	start := processorSeconds()

	if *profile != "" {
		file, err := os.Create(*profile)
		require(err)
		require(pprof.StartCPUProfile(file))
		defer pprof.StopCPUProfile()
	}
	var group sync.WaitGroup
	for range *callers {
		group.Go(func() {
			for range *checks {
				_, err := client.Check(ctx, question)
				require(err)
			}
		})
	}
	group.Wait()
	require(json.NewEncoder(os.Stdout).Encode(map[string]float64{"start": start, "checks": processorSeconds() - start}))
}
