// Command etcd_load puts load on a server of etcd's API, through etcd's own client.
//
//	etcd_load -endpoints HOST:PORT,… [OPTION]… put|range|watch|fill|check|leases|lock|mutex
//
// It prints one "NAME NUMBER" on each line. A wrong answer ends it with status 1.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	endpoints   = flag.String("endpoints", "", "addresses, separated by commas")
	connections = flag.Int("connections", 1, "clients that share the load")
	inFlight    = flag.Int("in-flight", 64, "requests at a time")
	duration    = flag.Duration("duration", 5*time.Second, "of put, range, watch and check")
	keys        = flag.Int64("keys", 10000, "number of keys")
	valueBytes  = flag.Int("value-bytes", 256, "size of each value")
	watchers    = flag.Int("watchers", 1000, "watches on the same keys")
	waiters     = flag.Int("waiters", 3000, "of lock and mutex, which need the leases of the load leases")

	clients []*clientv3.Client
	ctx     = context.Background()
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// repeat calls step with 0, 1, 2 …, inFlight at a time. Each worker ends when its step returns false.
func repeat(step func(client *clientv3.Client, i int64) bool) (steps int64) {
	var workers sync.WaitGroup
	for worker := 0; worker < *inFlight; worker++ {
		workers.Add(1)
		go func(client *clientv3.Client) {
			defer workers.Done()
			for step(client, atomic.AddInt64(&steps, 1)-1) {
			}
		}(clients[worker%len(clients)])
	}
	workers.Wait()
	return steps
}

// repeatTimed repeats step for the duration.
func repeatTimed(step func(client *clientv3.Client, i int64)) (steps int64) {
	// Set a timeout, because the client would wait for ever for a server that is gone.
	time.AfterFunc(*duration+time.Minute, func() { log.Fatal("the server does not answer") })
	end := time.Now().Add(*duration)
	return repeat(func(client *clientv3.Client, i int64) bool {
		step(client, i)
		return time.Now().Before(end)
	})
}

// measure reports how many things a load has done, and how many in a second.
func measure(load func() int64) {
	began := time.Now()
	count := load()
	fmt.Printf("count %d\nrate %.0f\n", count, float64(count)/time.Since(began).Seconds())
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("etcd_load: ")
	flag.Parse()
	load := map[string]func(){
		"put": puts, "range": ranges, "watch": events, "fill": fill, "check": check,
		"leases": leases, "lock": lockCalls, "mutex": mutexes,
	}[flag.Arg(0)]
	if load == nil || *endpoints == "" || *connections < 1 || *keys < 1 || *valueBytes < 1 || *waiters < 1 {
		log.Fatal("give -endpoints, positive numbers, and one of put, range, watch, fill, check, leases, lock, mutex")
	}
	// Collect garbage rarely: the heap is tiny, and the servers need the processor.
	debug.SetGCPercent(800)
	for i := 0; i < *connections; i++ {
		client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
		must(err)
		connecting, cancel := context.WithTimeout(ctx, 30*time.Second)
		_, err = client.Get(connecting, keyOf(0))
		cancel()
		must(err)
		clients = append(clients, client)
	}
	load()
}
