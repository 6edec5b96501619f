// The loads of one lock: all waiters queue up at once behind a holder. Then each gets the lock and releases it.
package main

import (
	"context"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const (
	lockName     = "job"
	leaseTTL     = 3600
	queueTimeout = 10 * time.Minute
)

// A locker is one candidate for the lock. The client's Mutex is one.
type locker interface {
	Lock(context.Context) error
	Unlock(context.Context) error
	Key() string
}

// A serviceLocker lets the server wait, in the service Lock.
type serviceLocker struct {
	service v3lockpb.LockClient
	lease   int64
}

func (l serviceLocker) Key() string { return fmt.Sprintf("%s/%x", lockName, l.lease) }

func (l serviceLocker) Lock(ctx context.Context) error {
	_, err := l.service.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(lockName), Lease: l.lease})
	return err
}

func (l serviceLocker) Unlock(ctx context.Context) error {
	_, err := l.service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte(l.Key())})
	return err
}

// leases grants the leases of the holder and the waiters, which have the numbers from 1 on.
func leases() {
	repeat(func(client *clientv3.Client, i int64) bool {
		if i > int64(*waiters) {
			return false
		}
		request := &etcdserverpb.LeaseGrantRequest{ID: i + 1, TTL: leaseTTL}
		_, err := etcdserverpb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(ctx, request)
		must(err)
		return true
	})
}

// insist repeats a call that fails, and counts the repeats. A crowd can make a server's requests time out.
func insist(call func(context.Context) error, repeated *int64) {
	for tries := 1; ; tries++ {
		err := call(ctx)
		if err == nil {
			return
		}
		if tries == 100 {
			log.Fatal(err)
		}
		atomic.AddInt64(repeated, 1)
		time.Sleep(100 * time.Millisecond)
	}
}

// followQueue follows the candidates' keys until none is left, and calls whenFull once all waiters have one. It
// returns the revision at which each waiter took its place.
func followQueue(changes clientv3.WatchChan, whenFull func()) map[string]int64 {
	places := map[string]int64{}
	var once sync.Once
	for candidates := 1; candidates > 0; {
		answer, isOpen := <-changes
		must(answer.Err())
		if !isOpen {
			log.Fatal("a watch has ended")
		}
		for _, event := range answer.Events {
			if event.IsCreate() {
				places[string(event.Kv.Key)] = event.Kv.CreateRevision
				candidates++
			} else if event.Type == clientv3.EventTypeDelete {
				candidates--
			}
		}
		if candidates > *waiters {
			once.Do(whenFull)
		}
	}
	return places
}

// queue measures the waiters from the first request to the last release. They must get the lock in the order of
// their places, and one at a time.
func queue(newLocker func(client *clientv3.Client, lease int64) locker) {
	time.AfterFunc(queueTimeout, func() { log.Fatal("the server does not answer") })
	lockers := make([]locker, 1+*waiters)
	for i := range lockers {
		lockers[i] = newLocker(clients[i%len(clients)], int64(i+1))
	}
	must(lockers[0].Lock(ctx))
	changes := clients[0].Watch(ctx, lockName+"/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-changes

	var repeated int64
	holders := int32(1)
	turns := make(chan string, *waiters)
	release := func(holder locker) {
		atomic.AddInt32(&holders, -1)
		insist(holder.Unlock, &repeated)
	}
	wait := func(waiter locker) {
		insist(waiter.Lock, &repeated)
		if atomic.AddInt32(&holders, 1) != 1 {
			log.Fatalf("%s got the lock while it had a holder", waiter.Key())
		}
		turns <- waiter.Key()
		release(waiter)
	}
	var places map[string]int64
	measure(func() int64 {
		for _, waiter := range lockers[1:] {
			go wait(waiter)
		}
		places = followQueue(changes, func() { release(lockers[0]) })
		return int64(*waiters)
	})
	fmt.Println("repeated", atomic.LoadInt64(&repeated))
	for i, last := 0, int64(0); i < *waiters; i++ {
		key := <-turns
		if places[key] <= last {
			log.Fatalf("%s got the lock out of turn", key)
		}
		last = places[key]
	}
}

func lockCalls() {
	queue(func(client *clientv3.Client, lease int64) locker {
		return serviceLocker{v3lockpb.NewLockClient(client.ActiveConnection()), lease}
	})
}

func mutexes() {
	queue(func(client *clientv3.Client, lease int64) locker {
		session, err := concurrency.NewSession(client, concurrency.WithLease(clientv3.LeaseID(lease)))
		must(err)
		return concurrency.NewMutex(session, lockName)
	})
}
