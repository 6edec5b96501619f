// Tests on clientv3. This file has what they share: the clients, and short forms for checks.
package story

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const waitMax = 2 * time.Minute

var (
	ctx = context.Background()
	// One client for each node of TierKV. The first talks to a follower.
	nodes    []*clientv3.Client
	realEtcd *clientv3.Client
)

func TestMain(m *testing.M) {
	for _, address := range strings.Split(os.Getenv("STORY_ETCD_ALL"), ",") {
		nodes = append(nodes, connect(address))
	}
	realEtcd = connect(os.Getenv("STORY_REAL_ETCD"))
	os.Exit(m.Run())
}

func connect(address string) *clientv3.Client {
	if address == "" {
		panic("no server: start these tests with tests/system/clients/run")
	}
	silent := zap.NewProductionConfig()
	silent.OutputPaths = nil
	return must(clientv3.New(clientv3.Config{Endpoints: []string{address}, LogConfig: &silent}))
}

// A store lets its nodes take turns.
type store []*clientv3.Client

func (s store) node(turn int) *clientv3.Client { return s[turn%len(s)] }

// onBoth runs a test against TierKV. The long form runs it against etcd, too, which shows that it asks no
// more than etcd gives.
func onBoth(t *testing.T, test func(t *testing.T, s store)) {
	t.Run("TierKV", func(t *testing.T) { test(t, nodes) })
	if isLong() {
		t.Run("etcd", func(t *testing.T) { test(t, store{realEtcd}) })
	}
}

func isLong() bool { return os.Getenv("STORY_LONG") != "" }

// rounds is ten times the number in the long form.
func rounds(n int) int {
	if isLong() {
		return 10 * n
	}
	return n
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T any](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if !reflect.DeepEqual(got, wanted) {
		t.Errorf("%s: got %.2000s, wanted %.2000s", what, fmt.Sprint(got), fmt.Sprint(wanted))
	}
}

func receive[T any](channel <-chan T) T {
	select {
	case value, open := <-channel:
		if !open {
			panic("the stream has ended")
		}
		return value
	case <-time.After(waitMax):
		panic("nothing has come")
	}
}

// watch lasts as long as the test, and exists on the server when it returns.
func watch(t *testing.T, client *clientv3.Client, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	lasting, cancel := context.WithCancel(ctx)
	t.Cleanup(cancel)
	changes := client.Watch(lasting, key, append(options, clientv3.WithCreatedNotify())...)
	expect(t, "created", receive(changes).Created, true)
	return changes
}

func together(n int, work func(i int)) {
	var all sync.WaitGroup
	for i := 0; i < n; i++ {
		all.Add(1)
		go func(i int) {
			defer all.Done()
			work(i)
		}(i)
	}
	all.Wait()
}

// meanwhile lets n workers repeat their step until the test ends.
func meanwhile(t *testing.T, n int, step func(worker, round int)) {
	lasting, cancel := context.WithCancel(ctx)
	done := make(chan bool)
	go func() {
		together(n, func(worker int) {
			for round := 0; lasting.Err() == nil; round++ {
				step(worker, round)
			}
		})
		close(done)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

func commit(client *clientv3.Client, ops ...clientv3.Op) *clientv3.TxnResponse {
	return must(client.Txn(ctx).Then(ops...).Commit())
}

func numbered(prefix string, i int) string { return fmt.Sprintf("%s%07d", prefix, i) }

// fill puts n numbered keys.
func fill(client *clientv3.Client, prefix string, n int, options ...clientv3.OpOption) {
	var ops []clientv3.Op
	for i := 0; i < n; i++ {
		ops = append(ops, clientv3.OpPut(numbered(prefix, i), "filled", options...))
		if len(ops) == 4000 || i == n-1 {
			commit(client, ops...)
			ops = nil
		}
	}
}
