// etcdload SECONDS CLIENTS BATCH URL...: puts of 1 KiB into an etcd cluster, measured as `tally bench` measures appends.
//
// Each client has a connection to the leader and one request at a time: a put, or a transaction of BATCH puts. Connecting
// counts for the rate, but not for the latencies. Prints a line of JSON with the names that `tally bench --json` has.
//
// If BATCH is "get", each request is a linearizable read of one key of 1 KiB, connecting does not count, and the names are
// those of bench_check.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const reads = 0 // as a batch size

var value = strings.Repeat("v", 1024)

// The nodes of the benchmark make their own certificates, so an https URL is not authenticated.
func connect(urls ...string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: urls}
	if strings.HasPrefix(urls[0], "https:") {
		config.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	return clientv3.New(config)
}

func findLeader(ctx context.Context, urls []string) (string, error) {
	client, err := connect(urls...)
	if err != nil {
		return "", err
	}
	defer client.Close()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		for _, url := range urls {
			if status, err := client.Status(ctx, url); err == nil && status.Leader == status.Header.MemberId {
				return url, nil
			}
		}
		select {
		case <-ctx.Done():
			return "", errors.New("nobody leads")
		case <-again.C:
		}
	}
}

// One client: how long each request took. It calls `start` once, which returns the time to stop.
func load(ctx context.Context, url, name string, batch int, start func() time.Time) ([]time.Duration, error) {
	client, err := connect(url)
	if err == nil {
		defer client.Close()
	}
	if err == nil && batch == reads {
		_, err = client.Put(ctx, name, value)
	} else if err == nil {
		_, err = client.Get(ctx, name, clientv3.WithSerializable())
	}
	end := start()
	if err != nil {
		return nil, err
	}
	var took []time.Duration
	for request := 0; time.Now().Before(end); request++ {
		puts := make([]clientv3.Op, batch)
		for i := range puts {
			puts[i] = clientv3.OpPut(fmt.Sprintf("%s/%d/%d", name, request, i), value)
		}
		begin := time.Now()
		if batch == reads {
			_, err = client.Get(ctx, name)
		} else if batch == 1 {
			_, err = client.Do(ctx, puts[0])
		} else {
			_, err = client.Txn(ctx).Then(puts...).Commit()
		}
		if err != nil {
			return nil, err
		}
		took = append(took, time.Since(begin))
	}
	return took, nil
}

func measure(seconds, clients, batch int, urls []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds+60)*time.Second)
	defer cancel()
	leader, err := findLeader(ctx, urls)
	if err != nil {
		return err
	}
	took, failed := make([][]time.Duration, clients), make([]error, clients)
	begin := time.Now()
	var running, connecting sync.WaitGroup
	connecting.Add(clients)
	restart := sync.OnceFunc(func() { begin = time.Now() })
	start := func() time.Time {
		if batch == reads {
			connecting.Done()
			connecting.Wait()
			restart()
		}
		return begin.Add(time.Duration(seconds) * time.Second)
	}
	for i := range clients {
		running.Go(func() {
			took[i], failed[i] = load(ctx, leader, fmt.Sprintf("%d/%d/%d", clients, batch, i), batch, start)
		})
	}
	running.Wait()
	passed := time.Since(begin).Seconds()
	if err := errors.Join(failed...); err != nil {
		return err
	}
	all := slices.Concat(took...)
	slices.Sort(all)
	percentile := func(p int) float64 { return float64(all[len(all)*p/100].Microseconds()) / 1000 }
	if batch == reads {
		return json.NewEncoder(os.Stdout).Encode(map[string]float64{
			"requests_per_second": float64(len(all)) / passed, "p50_ms": percentile(50), "p99_ms": percentile(99),
		})
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{
		"events_per_second": float64(len(all)*batch) / passed,
		"commit":            map[string]float64{"p50_ms": percentile(50), "p99_ms": percentile(99)},
	})
}

func main() {
	var numbers [3]int
	for i := range numbers {
		var err error
		if len(os.Args) < 5 {
			log.Fatal("usage: etcdload SECONDS CLIENTS BATCH URL...")
		}
		if i == 2 && os.Args[3] == "get" {
			numbers[i] = reads
		} else if numbers[i], err = strconv.Atoi(os.Args[i+1]); err != nil || numbers[i] < 1 {
			log.Fatalf("%s is no number of them", os.Args[i+1])
		}
	}
	if err := measure(numbers[0], numbers[1], numbers[2], os.Args[4:]); err != nil {
		log.Fatal(err)
	}
}
