// Logins, on a node of their own whose logins end soon.
package story

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.uber.org/zap"
)

const loginTTL = 3 * time.Second

// startNode returns the address of a node that lasts as long as the test.
func startNode(t *testing.T) string {
	addresses := strings.Split(os.Getenv("STORY_SPARE"), ",")
	node := exec.Command(os.Getenv("STORY_TIERKVD"), "--data-dir="+t.TempDir(), "--login-ttl="+loginTTL.String(),
		"--http-listen="+addresses[0], "--raft-listen="+addresses[1], "--etcd-listen="+addresses[2])
	check(node.Start())
	t.Cleanup(func() {
		check(node.Process.Signal(os.Interrupt))
		check(node.Wait())
	})
	return addresses[2]
}

func configOf(user, password string, addresses []string) clientv3.Config {
	silent := zap.NewProductionConfig()
	silent.OutputPaths = nil
	return clientv3.Config{Endpoints: addresses, LogConfig: &silent, Username: user, Password: password}
}

func logIn(t *testing.T, user, password string, addresses ...string) *clientv3.Client {
	client := must(clientv3.New(configOf(user, password, addresses)))
	t.Cleanup(func() { client.Close() })
	return client
}

func TestLogins(t *testing.T) {
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	address := startNode(t)
	setup := logIn(t, "", "", address)
	for _, err := setup.Get(ctx, "a"); err != nil; _, err = setup.Get(ctx, "a") {
		check(ctx.Err())
	}
	for _, name := range []string{"root", "ann"} {
		must(setup.UserAdd(ctx, name, "secret"))
		must(setup.RoleAdd(ctx, name))
		must(setup.UserGrantRole(ctx, name, name))
	}
	must(setup.RoleGrantPermission(ctx, "ann", "a/", "a0", clientv3.PermissionType(clientv3.PermReadWrite)))
	must(setup.AuthEnable(ctx))
	ann := logIn(t, "ann", "secret", address)
	first := watch(t, ann, "a/1")
	root := logIn(t, "root", "secret", address)
	arrives := func(changes clientv3.WatchChan, key, value string) {
		t.Helper()
		must(root.Put(ctx, key, value))
		events := receive(changes).Events
		expect(t, "events", len(events), 1)
		expect(t, "value", string(events[0].Kv.Value), value)
	}
	arrives(first, "a/1", "fresh")

	// The client logs in again by itself, for a request and for another watch on its stream.
	time.Sleep(loginTTL)
	arrives(first, "a/1", "ended")
	must(ann.Get(ctx, "a/1"))
	second := watch(t, ann, "a/2")
	arrives(second, "a/2", "new")
	arrives(first, "a/1", "resumed")

	// Each change of the password ends the login, also one to the same password.
	must(root.UserChangePassword(ctx, "ann", "secret"))
	arrives(first, "a/1", "same password")
	_, err := ann.Put(ctx, "b", "1")
	expect(t, "another key", err, rpctypes.ErrPermissionDenied)
	must(root.UserChangePassword(ctx, "ann", "other"))
	must(root.Put(ctx, "a/1", "hidden"))
	last := receive(first)
	expect(t, "events", len(last.Events), 0)
	expect(t, "the watch", last.Err(), rpctypes.ErrAuthFailed)
}
