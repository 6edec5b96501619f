// Ranges with more keys than the engine reads at once.
package story

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

// list reads a prefix in pages at one revision, as Kubernetes does. Revision 0: that of the first page.
func list(t *testing.T, s store, prefix string, limit, revision int64) ([]*mvccpb.KeyValue, int64) {
	var kvs []*mvccpb.KeyValue
	var count int64
	for from, turn := prefix, 0; ; turn++ {
		page := must(s.node(turn/2).Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)),
			clientv3.WithLimit(limit), clientv3.WithRev(revision)))
		if revision == 0 {
			revision = page.Header.Revision
		}
		if turn == 0 {
			count = page.Count
		}
		expect(t, "keys left", page.Count, count-int64(len(kvs)))
		kvs = append(kvs, page.Kvs...)
		if !page.More || t.Failed() {
			expect(t, "keys in all pages", int64(len(kvs)), count)
			return kvs, revision
		}
		from = string(kvs[len(kvs)-1].Key) + "\x00"
	}
}

// Writers move keys between both ends of the range, so each revision has the same number of keys.
func TestListsAndCountsAreOfOneRevisionWhileOthersWrite(t *testing.T) {
	const n = 12000
	onBoth(t, func(t *testing.T, s store) {
		fill(s.node(0), "many/", n)
		meanwhile(t, 3, func(worker, round int) {
			from, to := numbered("many/", worker*50+round%50), numbered("many/z", worker*50+round%50)
			if round/50%2 == 1 {
				from, to = to, from
			}
			commit(s.node(worker), clientv3.OpDelete(from), clientv3.OpPut(to, "moved"),
				clientv3.OpPut(numbered("many/", 1000+round*997%10000), fmt.Sprint(round)))
		})
		prefix, one := clientv3.WithPrefix(), clientv3.WithLimit(1)
		for round := 0; round < rounds(3) && !t.Failed(); round++ {
			client := s.node(round)
			expect(t, "count alone", must(client.Get(ctx, "many/", prefix, clientv3.WithCountOnly())).Count, n)
			expect(t, "count with a limit", must(client.Get(ctx, "many/", prefix, one)).Count, n)
			halves := commit(client, clientv3.OpGet("many/0", prefix, one), clientv3.OpGet("many/z", prefix)).Responses
			expect(t, "counts of a transaction", halves[0].GetResponseRange().Count+halves[1].GetResponseRange().Count, n)
			whole := must(client.Get(ctx, "many/", prefix))
			expect(t, "keys", len(whole.Kvs), n)
			paged, _ := list(t, s, "many/", 1000, whole.Header.Revision)
			expect(t, "pages", paged, whole.Kvs)
		}
	})
}

// Each page is of the newest revision, and a key is added to the unread part before it.
func TestPagesInReverseCountTheKeysThatAreLeft(t *testing.T) {
	const n, limit = 1000, 100
	onBoth(t, func(t *testing.T, s store) {
		fill(s.node(0), "reverse/", n)
		descending := clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend)
		for turn, left := 0, n; left > 0; turn, left = turn+1, left-limit {
			must(s.node(turn+1).Put(ctx, numbered("reverse/-", turn), "added"))
			page := must(s.node(turn/2).Get(ctx, "reverse/", clientv3.WithRange(numbered("reverse/", left)),
				clientv3.WithLimit(limit), descending))
			expect(t, "keys left", page.Count, int64(left+turn+1))
			expect(t, "keys", len(page.Kvs), limit)
			for i, kv := range page.Kvs {
				expect(t, "key", string(kv.Key), numbered("reverse/", left-1-i))
			}
		}
	})
}

func TestALeaseNamesAllItsKeysAndThePastKeepsThem(t *testing.T) {
	const n = 10500
	onBoth(t, func(t *testing.T, s store) {
		client := s.node(0)
		lease := must(client.Grant(ctx, 600)).ID
		fill(client, "leased/", n, clientv3.WithLease(lease))
		keys := map[string]bool{}
		for _, key := range must(client.TimeToLive(ctx, lease, clientv3.WithAttachedKeys())).Keys {
			keys[string(key)] = true
		}
		expect(t, "keys", len(keys), n)
		before := must(client.Get(ctx, "leased/", clientv3.WithPrefix(), clientv3.WithLimit(5)))
		must(client.Revoke(ctx, lease))
		past := must(client.Get(ctx, "leased/", clientv3.WithPrefix(), clientv3.WithLimit(5),
			clientv3.WithRev(before.Header.Revision)))
		expect(t, "count", past.Count, n)
		expect(t, "first keys", past.Kvs, before.Kvs)
	})
}

func TestALargeRangeIsWhole(t *testing.T) {
	const n = 36
	client, all := nodes[2], clientv3.WithPrefix()
	var revision int64
	for i := 0; i < n; i++ {
		revision = must(client.Put(ctx, numbered("large/", i), strings.Repeat("x", 1000000))).Header.Revision
	}
	kvs, _ := list(t, nodes, "large/", 500, 0)
	expect(t, "keys", len(kvs), n)
	expect(t, "page", len(must(client.Get(ctx, "large/", all, clientv3.WithLimit(n-1))).Kvs), n-1)
	expect(t, "no limit", len(must(client.Get(ctx, "large/", all)).Kvs), n)
	expect(t, "transaction", len(commit(client, clientv3.OpGet("large/", all)).Responses[0].GetResponseRange().Kvs), n)
	expect(t, "deleted", len(must(client.Delete(ctx, "large/", all, clientv3.WithPrevKV())).PrevKvs), n)
	expect(t, "past", len(must(client.Get(ctx, "large/", all, clientv3.WithRev(revision))).Kvs), n)
}

func TestAWriteReturnsMoreKeysThanOneGuardCovers(t *testing.T) {
	const n = 66000
	fill(nodes[0], "wide/", n)
	answer := commit(nodes[0], clientv3.OpPut("wide/new", ""), clientv3.OpGet("wide/", clientv3.WithPrefix()))
	expect(t, "keys", len(answer.Responses[1].GetResponseRange().Kvs), n+1)
}
