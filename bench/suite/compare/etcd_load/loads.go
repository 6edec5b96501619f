package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const prefix = "key/"

func keyOf(i int64) string { return prefix + strconv.FormatInt(1e12+i, 10) }

// mix is SplitMix64.
func mix(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// valueOf returns bytes that cannot be compressed, and that differ for each key.
func valueOf(i int64) []byte {
	value := make([]byte, *valueBytes+8)
	for at := 0; at < *valueBytes; at += 8 {
		binary.LittleEndian.PutUint64(value[at:], mix(uint64(i)<<24+uint64(at)))
	}
	return value[:*valueBytes]
}

func pick(i int64) int64 { return int64(mix(uint64(i)) % uint64(*keys)) }

func put(client *clientv3.Client, i int64) {
	_, err := client.Put(ctx, keyOf(pick(i)), string(valueOf(pick(i))))
	must(err)
}

func get(client *clientv3.Client, i int64) {
	answer, err := client.Get(ctx, keyOf(pick(i)))
	must(err)
	if len(answer.Kvs) != 1 || !bytes.Equal(answer.Kvs[0].Value, valueOf(pick(i))) {
		log.Fatalf("%s is missing or has another value", keyOf(pick(i)))
	}
}

func puts()   { measure(func() int64 { return repeatTimed(put) }) }
func ranges() { measure(func() int64 { return repeatTimed(get) }) }

// events counts what the watchers receive. A writer goes on when all of them have seen its put, so that no
// server gains by a backlog. Each watcher must see every revision, in order.
func events() {
	present, err := clients[0].Get(ctx, prefix)
	must(err)
	// unseen[n] counts the watchers that have not yet seen the last put of the key watched/n.
	unseen := make([]sync.WaitGroup, *inFlight)
	for i := 0; i < *watchers; i++ {
		watch := clients[i%len(clients)].Watch(ctx, "watched/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-watch
		go follow(watch, present.Header.Revision, unseen)
	}
	free := make(chan int, *inFlight)
	for slot := range unseen {
		free <- slot
	}
	measure(func() int64 {
		return int64(*watchers) * repeatTimed(func(client *clientv3.Client, i int64) {
			slot := <-free
			unseen[slot].Add(*watchers)
			_, err := client.Put(ctx, "watched/"+strconv.Itoa(slot), string(valueOf(i)))
			must(err)
			unseen[slot].Wait()
			free <- slot
		})
	})
}

func follow(watch clientv3.WatchChan, revision int64, unseen []sync.WaitGroup) {
	for answer := range watch {
		must(answer.Err())
		for _, event := range answer.Events {
			if revision++; event.Kv.ModRevision != revision {
				log.Fatalf("a watcher got revision %d in place of %d", event.Kv.ModRevision, revision)
			}
			slot, err := strconv.Atoi(string(event.Kv.Key[len("watched/"):]))
			must(err)
			unseen[slot].Done()
		}
	}
	log.Fatal("a watch has ended")
}

// commit tries a transaction for a minute, and counts the repeats.
func commit(client *clientv3.Client, ops []clientv3.Op, repeated *int64) error {
	patience, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		_, err := client.Txn(patience).Then(ops...).Commit()
		if err == nil || err == rpctypes.ErrNoSpace || patience.Err() != nil {
			return err
		}
		atomic.AddInt64(repeated, 1)
		time.Sleep(100 * time.Millisecond)
	}
}

// fill writes all keys. After a failure it still reports how far it came.
func fill() {
	// Batches are small, because etcd keeps its last 5,000 transactions in memory.
	const batch = 8
	var stored, repeated int64
	failures := make(chan error, *inFlight)
	measure(func() int64 {
		repeat(func(client *clientv3.Client, i int64) bool {
			var ops []clientv3.Op
			for key := i * batch; key < (i+1)*batch && key < *keys; key++ {
				ops = append(ops, clientv3.OpPut(keyOf(key), string(valueOf(key))))
			}
			if len(ops) == 0 || len(failures) > 0 {
				return false
			}
			if err := commit(client, ops, &repeated); err != nil {
				failures <- err
				return false
			}
			atomic.AddInt64(&stored, int64(len(ops)))
			return true
		})
		return stored
	})
	fmt.Println("repeated", repeated)
	close(failures)
	must(<-failures)
}

// check counts the keys of fill, and then compares the values of random ones.
func check() {
	const part = 5000
	var count int64
	for first := int64(0); first < *keys; first += part {
		answer, err := clients[0].Get(ctx, keyOf(first), clientv3.WithRange(keyOf(first+part)), clientv3.WithCountOnly())
		must(err)
		count += answer.Count
	}
	if count != *keys {
		log.Fatalf("there are %d keys in place of %d", count, *keys)
	}
	ranges()
}
