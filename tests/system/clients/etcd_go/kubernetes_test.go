// The shapes of the requests with which a Kubernetes API server keeps its objects.
package story

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

func unchanged(key string, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(key), "=", revision)
}

func create(client *clientv3.Client, key string, options ...clientv3.OpOption) bool {
	return must(client.Txn(ctx).If(unchanged(key, 0)).Then(clientv3.OpPut(key, "0", options...)).Commit()).Succeeded
}

// change tries again with the object that the failure returns. False: the object is gone.
func change(t *testing.T, client *clientv3.Client, key string, how func(old *mvccpb.KeyValue) clientv3.Op) bool {
	for kvs := must(client.Get(ctx, key)).Kvs; len(kvs) > 0 && !t.Failed(); {
		old := kvs[0]
		answer := must(client.Txn(ctx).If(unchanged(key, old.ModRevision)).Then(how(old)).
			Else(clientv3.OpGet(key)).Commit())
		if answer.Succeeded {
			return true
		}
		kvs = answer.Responses[0].GetResponseRange().Kvs
		expect(t, "the failure shows its cause", len(kvs) == 0 || kvs[0].ModRevision > old.ModRevision, true)
	}
	return false
}

func increment(old *mvccpb.KeyValue) clientv3.Op {
	return clientv3.OpPut(string(old.Key), fmt.Sprint(must(strconv.Atoi(string(old.Value)))+1))
}

func remove(old *mvccpb.KeyValue) clientv3.Op { return clientv3.OpDelete(string(old.Key)) }

func winners(s store, try func(client *clientv3.Client) bool) int32 {
	var n atomic.Int32
	together(contenders, func(i int) {
		if try(s.node(i)) {
			n.Add(1)
		}
	})
	return n.Load()
}

func TestKubernetesCreatesUpdatesAndDeletesOnce(t *testing.T) {
	const key = "/registry/leases/kube-system/scheduler"
	onBoth(t, func(t *testing.T, s store) {
		expect(t, "creators", winners(s, func(c *clientv3.Client) bool { return create(c, key) }), 1)
		expect(t, "updaters", winners(s, func(c *clientv3.Client) bool { return change(t, c, key, increment) }), contenders)
		expect(t, "value", string(must(s.node(0).Get(ctx, key)).Kvs[0].Value), fmt.Sprint(contenders))
		expect(t, "deleters", winners(s, func(c *clientv3.Client) bool { return change(t, c, key, remove) }), 1)
	})
}

// The watch cache lists, watches from there on, and asks for progress before it answers a consistent list.
func TestKubernetesKeepsItsCacheByListWatchAndProgress(t *testing.T) {
	const pods = "/registry/pods/"
	byKey := func(kvs []*mvccpb.KeyValue) map[string]*mvccpb.KeyValue {
		objects := map[string]*mvccpb.KeyValue{}
		for _, kv := range kvs {
			objects[string(kv.Key)] = kv
		}
		return objects
	}
	onBoth(t, func(t *testing.T, s store) {
		client := s.node(0)
		together(30, func(i int) { create(s.node(i), numbered(pods, i)) })
		first, revision := list(t, s, pods, 7, 0)
		cache := byKey(first)
		together(10, func(i int) { change(t, s.node(i), numbered(pods, i), increment) })
		changes := watch(t, client, pods, clientv3.WithPrefix(), clientv3.WithRev(revision+1),
			clientv3.WithPrevKV(), clientv3.WithProgressNotify())
		together(10, func(i int) { change(t, s.node(i), numbered(pods, 2*i), remove) })
		lease := must(client.Grant(ctx, 600)).ID
		create(client, pods+"leased", clientv3.WithLease(lease))
		last := must(client.Revoke(ctx, lease)).Header.Revision
		for seen := revision; seen < last; {
			for _, event := range receive(changes).Events {
				key := string(event.Kv.Key)
				expect(t, "prev_kv", event.PrevKv, cache[key])
				expect(t, "revision", event.Kv.ModRevision, seen+1)
				cache[key], seen = event.Kv, event.Kv.ModRevision
				if event.Type == mvccpb.DELETE {
					delete(cache, key)
				}
			}
		}
		create(client, "/registry/services/other")
		now, present := list(t, s, pods, 7, 0)
		check(client.RequestProgress(ctx))
		progress := receive(changes)
		expect(t, "progress", progress.IsProgressNotify(), true)
		expect(t, "revision of the progress", progress.Header.Revision, present)
		expect(t, "cache", cache, byKey(now))
		again, _ := list(t, s, pods, 4, revision)
		expect(t, "the first list", again, first)
	})
}

// API servers agree by the version of a key on who compacts. Their clients must then learn to list anew.
func TestKubernetesCompactsAndItsOldListsExpire(t *testing.T) {
	const key = "compact_rev_key"
	onBoth(t, func(t *testing.T, s store) {
		create(s.node(0), "/registry/events/a")
		create(s.node(0), "/registry/events/b")
		revision := revisionOf(s.node(0))
		expect(t, "compactors", winners(s, func(client *clientv3.Client) bool {
			answer := must(client.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), "=", 0)).
				Then(clientv3.OpPut(key, fmt.Sprint(revision))).Else(clientv3.OpGet(key)).Commit())
			if answer.Succeeded {
				must(client.Compact(ctx, revision))
			} else {
				expect(t, "version", answer.Responses[0].GetResponseRange().Kvs[0].Version, 1)
			}
			return answer.Succeeded
		}), 1)
		for _, client := range s {
			old := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(revision - 1)}
			_, err := client.Get(ctx, "/registry/events/", old...)
			expect(t, "list", err, rpctypes.ErrCompacted)
			expect(t, "watch", receive(watch(t, client, "/registry/events/", old...)).CompactRevision, revision)
		}
		kept, _ := list(t, s, "/registry/events/", 1, revision)
		expect(t, "objects", len(kept), 2)
	})
}
