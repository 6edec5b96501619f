// The services Lock and Election, in which the server waits for the client.
package story

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	epb "go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	lpb "go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

func TestTheLockServiceAndMutexesExcludeEachOther(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		var holders atomic.Int32
		together(20, func(i int) {
			session, locks := newSession(t, s.node(i)), lpb.NewLockClient(s.node(i).ActiveConnection())
			var key []byte
			if mutex := concurrency.NewMutex(session, "mixed"); i%4 == 0 {
				check(mutex.Lock(ctx))
				key = []byte(mutex.Key())
			} else {
				key = must(locks.Lock(ctx, &lpb.LockRequest{Name: []byte("mixed"), Lease: int64(session.Lease())})).Key
			}
			expect(t, "holders", holders.Add(1), 1)
			expect(t, "oldest key", must(s.node(i).Get(ctx, "mixed/", clientv3.WithFirstCreate()...)).Kvs[0].Key, key)
			holders.Add(-1)
			must(locks.Unlock(ctx, &lpb.UnlockRequest{Key: key}))
		})
	})
}

func TestAWaiterThatLeavesOrLosesItsLeaseGetsNoLock(t *testing.T) {
	client, request := nodes[0], &lpb.LockRequest{Name: []byte("abc")}
	locks := lpb.NewLockClient(client.ActiveConnection())
	holder := must(locks.Lock(ctx, request))
	changes := watch(t, client, "abc/", clientv3.WithPrefix())
	for _, wait := range []func(context.Context){
		func(patience context.Context) { locks.Lock(patience, request) },
		func(patience context.Context) {
			http.DefaultClient.Do(must(http.NewRequestWithContext(patience, "POST",
				"http://"+client.Endpoints()[0]+"/v3/lock/lock", strings.NewReader(`{"name":"YWJj"}`))))
		},
	} {
		patience, leave := context.WithCancel(ctx)
		go wait(patience)
		key := receive(changes).Events[0].Kv.Key
		leave()
		event := receive(changes).Events[0]
		expect(t, "event", fmt.Sprint(event.Type, event.Kv.Key), fmt.Sprint(mvccpb.DELETE, key))
	}
	go func() {
		must(client.Revoke(ctx, clientv3.LeaseID(receive(changes).Events[0].Kv.Lease)))
		must(locks.Unlock(ctx, &lpb.UnlockRequest{Key: holder.Key}))
	}()
	_, err := locks.Lock(ctx, request)
	expect(t, "expired", strings.Contains(fmt.Sprint(err), "session is expired"), true)
}

func TestAnObserverSeesEachProclamationAndTheNextLeader(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		name, elections := []byte("observed"), epb.NewElectionClient(s.node(0).ActiveConnection())
		patience, leave := context.WithTimeout(ctx, waitMax)
		defer leave()
		stream := must(elections.Observe(patience, &epb.LeaderRequest{Name: name}))
		sees := func(value string, version int) {
			kv := must(stream.Recv()).Kv
			expect(t, "value and version", fmt.Sprint(string(kv.Value), kv.Version), fmt.Sprint(value, version))
		}
		for _, candidate := range []string{"a", "b"} {
			leader := must(elections.Campaign(ctx, &epb.CampaignRequest{Name: name, Value: []byte(candidate),
				Lease: int64(newSession(t, s.node(0)).Lease())})).Leader
			sees(candidate, 1)
			together(5, func(int) { must(elections.Proclaim(ctx, &epb.ProclaimRequest{Leader: leader})) })
			for i := 0; i < 5 && !t.Failed(); i++ {
				sees("", 2+i)
			}
			must(elections.Resign(ctx, &epb.ResignRequest{Leader: leader}))
		}
	})
}
