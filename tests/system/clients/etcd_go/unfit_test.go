// A client that names all nodes loses nothing while one of them cannot serve. Each test has a cluster of
// its own, with users.
package story

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const (
	password     = "secret"
	rootToken    = "the-token-of-root-in-all-of-these-tests"
	refusedLogin = `tierkv_logins_total{result="slowed"}`
)

// ---- Nodes ----

// A member has the spare ports, on a loopback address of its own.
type member struct {
	name, folder     string
	http, raft, etcd string
	process          *exec.Cmd
}

type cluster []*member

func until(what string, holds func() bool) {
	for began := time.Now(); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > waitMax {
			panic("not in time: " + what)
		}
	}
}

// start lets the member join another one, or found a cluster if that is nil.
func (m *member) start(other *member) {
	check(os.WriteFile(m.folder+".token", []byte(rootToken), 0o600))
	m.process = exec.Command(os.Getenv("STORY_TIERKVD"), "--node-id="+m.name, "--data-dir="+m.folder,
		"--http-listen="+m.http, "--raft-listen="+m.raft, "--etcd-listen="+m.etcd, "--election-timeout=3s",
		"--request-timeout="+waitMax.String(), "--join-token-file="+m.folder+".token")
	if other != nil {
		m.process.Args = append(m.process.Args, "--join="+other.http)
	}
	check(m.process.Start())
	until(m.name+" runs", func() bool { return m.status("GET", "/livez") == 200 })
}

// loseDisk kills the member, and deletes its data.
func (m *member) loseDisk() {
	check(m.process.Process.Kill())
	_ = m.process.Wait()
	check(os.RemoveAll(m.folder))
}

// ask returns the status 0 if there is no response.
func (m *member) ask(method, path, body string) (int, string) {
	request := must(http.NewRequest(method, "http://"+m.http+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+rootToken)
	request.Header.Set("tierkv-forward", "true")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	return response.StatusCode, string(must(io.ReadAll(response.Body)))
}

func (m *member) status(method, path string) int {
	status, _ := m.ask(method, path, "")
	return status
}

func (m *member) awaitReady() {
	until(m.name+" is ready", func() bool { return m.status("GET", "/readyz") == 200 })
}

// addRoot adds the user root with a password and a token. From then on the cluster checks rights.
func (m *member) addRoot() {
	for _, request := range [][3]string{
		{"PUT", "/users/root", `{"password":"` + password + `"}`},
		{"POST", "/users/root/tokens", `{"label":"tests","secret":"` + rootToken + `"}`},
		{"PUT", "/users/root/roles/root", ""},
	} {
		if status, text := m.ask(request[0], request[1], request[2]); status/100 != 2 {
			panic(text)
		}
	}
}

// counter returns 0 while the member does not show its metrics.
func (m *member) counter(name string) int {
	_, text := m.ask("GET", "/metrics", "")
	found := regexp.MustCompile(regexp.QuoteMeta(name) + ` (\d+)`).FindStringSubmatch(text)
	if found == nil {
		return 0
	}
	return must(strconv.Atoi(found[1]))
}

func (c cluster) endpoints() (all []string) {
	for _, m := range c {
		all = append(all, m.etcd)
	}
	return all
}

// leaderFirst returns the members in another order.
func (c cluster) leaderFirst() (sorted cluster) {
	until("a member leads", func() bool {
		for i, m := range c {
			if m.status("GET", "/leader") == 200 {
				sorted = append(append(cluster{}, c[i:]...), c[:i]...)
			}
		}
		return sorted != nil
	})
	return sorted
}

func startCluster(t *testing.T) (c cluster) {
	spare, folder := strings.Split(os.Getenv("STORY_SPARE"), ","), t.TempDir()
	for i := 0; i < 3; i++ {
		address := func(kind int) string {
			_, port, err := net.SplitHostPort(spare[kind])
			check(err)
			return fmt.Sprintf("127.0.0.%d:%s", 2+i, port)
		}
		name := fmt.Sprint("node", i)
		m := &member{name: name, folder: filepath.Join(folder, name), http: address(0), raft: address(1), etcd: address(2)}
		t.Cleanup(m.loseDisk)
		if i == 0 {
			m.start(nil)
			m.awaitReady()
			m.addRoot()
		} else {
			m.start(c[0])
			m.awaitReady()
		}
		c = append(c, m)
	}
	return c
}

// ---- The clients' work, of which nothing may fail ----

type work struct {
	t      *testing.T
	client *clientv3.Client
	rounds []atomic.Int64 // How often each step has run
}

func (w *work) succeeds(what string, err error) bool {
	if err != nil && w.t.Failed() {
		time.Sleep(100 * time.Millisecond)
	} else if err != nil {
		w.t.Errorf("%s: %v", what, err)
	}
	return err == nil
}

// putAndWatch returns a step that writes a key. Two watches must report each write, and only once.
func (w *work) putAndWatch(key string) func(round int) {
	strict, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	w.t.Cleanup(cancel)
	from := clientv3.WithRev(must(w.client.Get(ctx, key)).Header.Revision + 1)
	watches := []clientv3.WatchChan{watch(w.t, w.client, key, from), w.client.Watch(strict, key, from)}
	return func(round int) {
		value := strconv.Itoa(round)
		if _, err := w.client.Put(ctx, key, value); !w.succeeds("put", err) {
			return
		}
		if got, err := w.client.Get(ctx, key); w.succeeds("get", err) {
			expect(w.t, "value", string(got.Kvs[0].Value), value)
		}
		for _, changes := range watches {
			change := <-changes
			if len(change.Events) != 1 || string(change.Events[0].Kv.Value) != value {
				w.succeeds("watch", fmt.Errorf("after round %d it has %v, %v", round, change.Events, change.Err()))
			}
		}
	}
}

// keepAlive returns a step that waits for the next renewal of a lease.
func (w *work) keepAlive() func(round int) {
	strict, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	w.t.Cleanup(cancel)
	lease := must(w.client.Grant(ctx, 60)).ID
	renewals := must(w.client.KeepAlive(strict, lease))
	return func(int) {
		_, err := w.client.KeepAliveOnce(ctx, lease)
		w.succeeds("renewal", err)
		select {
		case _, isOpen := <-renewals:
			if !isOpen {
				w.succeeds("keep-alive", io.EOF)
			}
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// visit is the step of a program that starts: it logs in, asks for the members, and opens a watch.
func (w *work) visit(int) {
	client, err := clientv3.New(configOf("root", password, w.client.Endpoints()))
	if !w.succeeds("login", err) {
		return
	}
	defer client.Close()
	if members, err := client.MemberList(ctx); w.succeeds("members", err) {
		expect(w.t, "there are members", len(members.Members) >= 2, true)
	}
	created := <-client.Watch(ctx, "visit", clientv3.WithCreatedNotify())
	if !created.Created {
		w.succeeds("new watch", fmt.Errorf("not created: %v", created.Err()))
	}
	time.Sleep(20 * time.Millisecond)
}

// startWork lets a client work until the test ends.
func startWork(t *testing.T, c cluster) *work {
	w := &work{t: t, client: logIn(t, "root", password, c.endpoints()...)}
	steps := []func(int){w.visit, w.keepAlive()}
	for i := 0; i < 6; i++ {
		steps = append(steps, w.putAndWatch(fmt.Sprint("key", i)))
	}
	w.rounds = make([]atomic.Int64, len(steps))
	meanwhile(t, len(steps), func(worker, round int) {
		steps[worker](round)
		w.rounds[worker].Add(1)
	})
	return w
}

// goesOn waits until each step has run some more times.
func (w *work) goesOn() {
	for i := range w.rounds {
		goal := w.rounds[i].Load() + int64(rounds(10))
		until("the work goes on", func() bool { return w.rounds[i].Load() >= goal })
	}
}

// uses waits until the member serves calls of a client that was connected before.
func (w *work) uses(m *member) {
	until(m.name+" is used again", func() bool {
		response, err := w.client.Get(ctx, "any")
		members, _ := w.client.MemberList(ctx)
		if !w.succeeds("get", err) || members == nil {
			return true
		}
		for _, listed := range members.Members {
			if listed.Name == m.name && listed.ID == response.Header.MemberId {
				return true
			}
		}
		return false
	})
}

// ---- The tests ----

func TestEmptyAndJoiningNode(t *testing.T) {
	c := startCluster(t).leaderFirst()
	leader, empty := c[0], c[1]
	empty.loseDisk()
	empty.start(leader)
	// The node is the first endpoint.
	w := startWork(t, cluster{empty, c[2], leader})
	w.goesOn()
	expect(t, "/health of the empty node", empty.status("OPTIONS", "/health"), 503)

	expect(t, "removal", leader.status("DELETE", "/members/"+empty.name), 200)
	empty.awaitReady()
	w.uses(empty)
	w.goesOn()
}

func TestRemovedNode(t *testing.T) {
	c := startCluster(t)
	w := startWork(t, c)
	for _, place := range []int{1, 0} { // A follower, and then the leader
		sorted := c.leaderFirst()
		removed, other := sorted[place], sorted[2]
		w.uses(removed)
		expect(t, "removal", other.status("DELETE", "/members/"+removed.name), 200)
		w.goesOn()
		expect(t, "/health of the removed node", removed.status("GET", "/health"), 503)
		if isLong() {
			until("the node knows of its removal", func() bool {
				return removed.status("GET", "/health?serializable=true") == 503
			})
			w.goesOn()
		}
		removed.loseDisk()
		removed.start(other)
		removed.awaitReady()
		w.uses(removed)
	}
}

func TestCrowdOfLogins(t *testing.T) {
	c := startCluster(t)
	w := startWork(t, c)
	crowded := c[1]
	logins := etcdserverpb.NewAuthClient(logIn(t, "", "", crowded.etcd).ActiveConnection())
	// The first login of a user takes long, so the others fill the node's queue.
	for round := 0; crowded.counter(refusedLogin) == 0; round++ {
		if round == 20 {
			t.Fatal("the queue of logins is never full")
		}
		name := fmt.Sprint("user", round)
		must(w.client.UserAdd(ctx, name, password))
		together(600, func(int) {
			_, err := logins.Authenticate(ctx, &etcdserverpb.AuthenticateRequest{Name: name, Password: password})
			w.succeeds("login in a crowd", err)
		})
	}
	w.goesOn()

	// Wrong passwords from the same address delay a new watch, and do not end it.
	must(w.client.UserAdd(ctx, "operator", password))
	must(w.client.UserGrantRole(ctx, "operator", "root"))
	neighbour := logIn(t, "operator", password, crowded.etcd)
	until("logins are slowed", func() bool {
		_, err := logins.Authenticate(ctx, &etcdserverpb.AuthenticateRequest{Name: "operator", Password: "wrong"})
		return strings.Contains(err.Error(), "too many wrong passwords")
	})
	watch(t, neighbour, "any")
}
