// Many clients want the same keys, through all nodes. No call may fail, and each must see one moment.
package story

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const contenders = 50

func newSession(t *testing.T, client *clientv3.Client) *concurrency.Session {
	session := must(concurrency.NewSession(client, concurrency.WithTTL(600)))
	t.Cleanup(func() { session.Close() })
	return session
}

func TestAMutexHasOneHolder(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		var holders atomic.Int32
		together(contenders, func(i int) {
			mutex := concurrency.NewMutex(newSession(t, s.node(i)), "mutex")
			for round := 0; round < rounds(1); round++ {
				check(mutex.Lock(ctx))
				expect(t, "holders", holders.Add(1), 1)
				expect(t, "owns", must(s.node(i).Txn(ctx).If(mutex.IsOwner()).Commit()).Succeeded, true)
				holders.Add(-1)
				check(mutex.Unlock(ctx))
			}
		})
	})
}

// The queue is long enough for the nodes to cache its order.
func TestACrowdGetsAMutexInTheOrderOfItsKeys(t *testing.T) {
	const waiters = 150
	onBoth(t, func(t *testing.T, s store) {
		first := concurrency.NewMutex(newSession(t, s.node(0)), "crowd")
		check(first.Lock(ctx))
		changes := watch(t, s.node(0), "crowd/", clientv3.WithPrefix())
		turns := make(chan string, waiters)
		var queued []string
		together(waiters+1, func(i int) {
			if i == waiters {
				for len(queued) < waiters {
					for _, event := range receive(changes).Events {
						queued = append(queued, string(event.Kv.Key))
					}
				}
				expect(t, "turns before the first release", len(turns), 0)
				check(first.Unlock(ctx))
				return
			}
			mutex := concurrency.NewMutex(newSession(t, s.node(i)), "crowd")
			check(mutex.Lock(ctx))
			turns <- mutex.Key()
			check(mutex.Unlock(ctx))
		})
		for _, key := range queued {
			expect(t, "turn", <-turns, key)
		}
	})
}

func TestEachCandidateLeadsInTurn(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		together(contenders, func(i int) {
			election := concurrency.NewElection(newSession(t, s.node(i)), "election")
			check(election.Campaign(ctx, "new"))
			check(election.Proclaim(ctx, fmt.Sprint(i)))
			expect(t, "leader", string(must(election.Leader(ctx)).Kvs[0].Value), fmt.Sprint(i))
			check(election.Resign(ctx))
		})
	})
}

func TestTransfersKeepTheSum(t *testing.T) {
	const accounts = 8
	onBoth(t, func(t *testing.T, s store) {
		var gets []clientv3.Op
		for i := 0; i < accounts; i++ {
			gets = append(gets, clientv3.OpGet(numbered("account/", i)))
		}
		meanwhile(t, 2, func(_, round int) {
			sum := 0
			for _, answer := range commit(s.node(round), gets...).Responses {
				for _, kv := range answer.GetResponseRange().Kvs {
					sum += must(strconv.Atoi(string(kv.Value)))
				}
			}
			expect(t, "sum", sum, 0)
		})
		add := func(stm concurrency.STM, account, amount int) {
			key := numbered("account/", account%accounts)
			balance, _ := strconv.Atoi(stm.Get(key)) // An absent account has 0
			if balance += amount; balance == 0 {
				stm.Del(key)
			} else {
				stm.Put(key, fmt.Sprint(balance))
			}
		}
		together(contenders, func(i int) {
			for round := 0; round < rounds(1); round++ {
				must(concurrency.NewSTM(s.node(i), func(stm concurrency.STM) error {
					add(stm, i+round, -1)
					add(stm, i+round+3, 1)
					return nil
				}))
			}
		})
	})
}

// Each write adds a key to a queue and counts in the version of another key. The answers must agree.
func TestAWriteSeesTheKeysJustBeforeIt(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		must(s.node(0).Put(ctx, "counter", ""))
		seen := make([]atomic.Bool, contenders*rounds(2)+1)
		together(contenders, func(i int) {
			for round := 0; round < rounds(2); round++ {
				answers := must(s.node(i).Txn(ctx).If(clientv3.Compare(clientv3.Version("counter"), ">", 0)).Then(
					clientv3.OpPut("counter", "", clientv3.WithPrevKV(), clientv3.WithIgnoreLease()),
					clientv3.OpPut(fmt.Sprint("queue/", i, "/", round), ""),
					clientv3.OpGet("queue/", clientv3.WithPrefix(), clientv3.WithCountOnly())).Commit()).Responses
				version := answers[0].GetResponsePut().PrevKv.Version
				expect(t, "length of the queue", answers[2].GetResponseRange().Count, version)
				expect(t, "version seen twice", seen[version].Swap(true), false)
			}
		})
	})
}

// Compares for less and greater, and their failures, must still hold when the write is applied.
func TestABoundIsNeverPassed(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		together(contenders, func(i int) {
			must(s.node(i).Txn(ctx).If(clientv3.Compare(clientv3.Version("less"), "<", 3)).
				Then(clientv3.OpPut("less", "")).Commit())
		})
		together(contenders, func(i int) {
			must(s.node(i).Txn(ctx).If(clientv3.Compare(clientv3.Version("greater"), ">", 2)).
				Else(clientv3.OpPut("greater", "")).Commit())
		})
		for _, key := range []string{"less", "greater"} {
			expect(t, key, must(s.node(0).Get(ctx, key)).Kvs[0].Version, 3)
		}
	})
}

func TestAValueThatIsRewrittenStillCompares(t *testing.T) {
	onBoth(t, func(t *testing.T, s store) {
		must(s.node(0).Put(ctx, "same", "1"))
		together(20, func(i int) {
			answer := must(s.node(i).Txn(ctx).If(clientv3.Compare(clientv3.Value("same"), "=", "1")).
				Then(clientv3.OpPut("same", "1")).Commit())
			expect(t, "succeeded", answer.Succeeded, true)
		})
	})
}
