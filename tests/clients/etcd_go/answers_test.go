// The same calls go to etcd and to TierKV, by gRPC and as JSON. Answers, errors and events must be equal in
// every field, but for the ids of the cluster and for what docs/compatibility.md names.
package story

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"os"
	"sort"
	"strconv"
	"strings"
	"testing"

	"github.com/golang/protobuf/jsonpb"
	"go.etcd.io/etcd/clientv3"
)

// scrub drops what differs between clusters or with time, and sorts the lists that have no order.
func scrub(value any) any {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			scrub(item)
		}
	case map[string]any:
		for _, name := range []string{"cluster_id", "member_id", "raft_term", "details"} {
			delete(value, name)
		}
		if value["grantedTTL"] != nil {
			value["TTL"] = value["TTL"] != nil
		}
		for name, member := range value {
			if list, ok := scrub(member).([]any); ok && (name == "keys" || name == "leases") {
				sort.Slice(list, func(a, b int) bool { return fmt.Sprint(list[a]) < fmt.Sprint(list[b]) })
			}
		}
	}
	return value
}

func canonical(text []byte) string {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	check(decoder.Decode(&value))
	return string(must(json.Marshal(scrub(value))))
}

func byGRPC(client *clientv3.Client, c call) string {
	if err := client.ActiveConnection().Invoke(ctx, "/etcdserverpb."+c.method, c.request, c.answer); err != nil {
		return err.Error()
	}
	return canonical(must(json.Marshal(c.answer)))
}

func byJSON(client *clientv3.Client, c call) string {
	body := must((&jsonpb.Marshaler{}).MarshalToString(c.request))
	answer := must(http.Post("http://"+client.Endpoints()[0]+"/v3/"+c.path, "", strings.NewReader(body)))
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusPreconditionFailed { // Until etcd 3.4
		answer.StatusCode = http.StatusBadRequest
	}
	return fmt.Sprint(answer.StatusCode, " ", canonical(must(io.ReadAll(answer.Body))))
}

func revisionOf(client *clientv3.Client) int64 {
	return must(client.Get(ctx, "level")).Header.Revision
}

// level brings both stores to one revision, so that revisions can be compared as they are.
func level() int64 {
	for {
		ours, theirs := revisionOf(nodes[0]), revisionOf(realEtcd)
		if ours < theirs || ours < 30 {
			must(nodes[0].Put(ctx, "level", ""))
		} else if theirs < ours {
			must(realEtcd.Put(ctx, "level", ""))
		} else {
			return ours
		}
	}
}

// nextEvents are those of one revision, by key.
func nextEvents(changes clientv3.WatchChan) string {
	message := receive(changes)
	events := message.Events
	sort.Slice(events, func(a, b int) bool { return bytes.Compare(events[a].Kv.Key, events[b].Kv.Key) < 0 })
	return canonical(must(json.Marshal(message)))
}

// It compares the lists of leases, so it must be the first test.
func TestRandomCallsGetTheAnswersOfEtcd(t *testing.T) {
	seed := must(strconv.ParseInt(os.Getenv("STORY_SEED"), 10, 64))
	d := &dice{Rand: rand.New(rand.NewSource(seed)), revision: level()}
	ours := watch(t, nodes[0], "~", clientv3.WithPrefix(), clientv3.WithPrevKV())
	theirs := watch(t, realEtcd, "~", clientv3.WithPrefix(), clientv3.WithPrevKV())
	for i := 0; i < rounds(400); i++ {
		c, send := d.call(), pick(d, byGRPC, byJSON)
		node := store(nodes).node(i)
		expect(t, "answer", send(node, c), send(realEtcd, c))
		if revision := revisionOf(realEtcd); revision > d.revision && !t.Failed() {
			d.revision = revision
			expect(t, "events", nextEvents(ours), nextEvents(theirs))
		}
		if t.Failed() {
			t.Fatalf("call %d: %s %v", i, c.method, c.request)
		}
	}
}

func TestTransactionsNestUpToTheLimit(t *testing.T) {
	op := clientv3.OpPut("deep", "1")
	for depth := 0; depth < 32; depth++ {
		op = clientv3.OpTxn(nil, []clientv3.Op{op}, nil)
	}
	commit(nodes[0], op)
	expect(t, "keys", must(nodes[0].Get(ctx, "deep")).Count, 1)
	_, err := nodes[0].Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{op}, nil)).Commit()
	expect(t, "names the limit", strings.Contains(fmt.Sprint(err), "more than 32 deep"), true)
}
