// A cache of tenants that loads on demand and follows changes. See ../app-config.md.
//
// Each tenant remembers the revision up to which it is complete. One long poll asks for the changes
// after the lowest of these revisions, and advances only the tenants that it has named. So no
// change is lost between a tenant's load and its first poll.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	root       = "tenants/" // Keys are tenants/NAME/SETTING
	tenantsMax = 1000
)

// row is a key, or a change of one. Text that is not UTF-8 comes in other fields, and is left out.
type row struct {
	Key      string
	Value    *string // nil for a delete
	Revision uint64
}

// reply is a page of a list, or the result of a long poll.
type reply struct {
	Revision     uint64
	Keys, Events []row
	Next         string
}

type tenant struct {
	revision uint64
	settings map[string]string // Replaced by a change, never modified
}

// Cache may be used by many goroutines.
type Cache struct {
	client *http.Client
	nodes  []string
	token  string
	turn   atomic.Uint32

	mutex   sync.Mutex
	tenants map[string]*tenant
}

// NewCache takes the nodes as HOST:PORT. The token needs the rights read and watch.
func NewCache(nodes []string, token string, authority *x509.CertPool) *Cache {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority}, ForceAttemptHTTP2: true}
	c := &Cache{
		client:  &http.Client{Transport: transport, Timeout: 10 * time.Second},
		nodes:   nodes,
		token:   token,
		tenants: map[string]*tenant{},
	}
	go c.follow()
	return c
}

// Get returns a tenant's settings, all of one revision. Do not modify them.
func (c *Cache) Get(name string) (map[string]string, error) {
	c.mutex.Lock()
	if cached := c.tenants[name]; cached != nil {
		defer c.mutex.Unlock()
		return cached.settings, nil
	}
	c.mutex.Unlock()

	loaded, err := c.load(name)
	if err != nil {
		return nil, err
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.tenants[name] == nil { // Another goroutine may have been faster
		for other := range c.tenants {
			if len(c.tenants) < tenantsMax {
				break
			}
			delete(c.tenants, other)
		}
		c.tenants[name] = loaded
	}
	return c.tenants[name].settings, nil
}

func (c *Cache) load(name string) (*tenant, error) {
	if strings.Contains(name, "/") {
		return nil, fmt.Errorf("the tenant %q has a slash", name)
	}
	prefix, settings := root+name+"/", map[string]string{}
	for query := "prefix=" + url.QueryEscape(prefix); ; {
		page, _, err := c.request("GET", "/key?"+query, "")
		if err != nil {
			return nil, err
		}
		for _, key := range page.Keys {
			if key.Key != "" && key.Value != nil {
				settings[strings.TrimPrefix(key.Key, prefix)] = *key.Value
			}
		}
		if page.Next == "" {
			return &tenant{page.Revision, settings}, nil
		}
		query = "next=" + url.QueryEscape(page.Next)
	}
}

// follow polls forever. A poll waits only a second, so a new tenant soon joins the next one.
func (c *Cache) follow() {
	for {
		polled, form, after := map[string]*tenant{}, url.Values{"wait": {"1s"}}, uint64(math.MaxUint64)
		c.mutex.Lock()
		for name, t := range c.tenants {
			polled[name] = t
			form.Add("prefix", root+name+"/")
			if t.revision < after {
				after = t.revision
			}
		}
		c.mutex.Unlock()
		if len(polled) == 0 {
			time.Sleep(time.Second)
			continue
		}
		form.Set("after", strconv.FormatUint(after, 10))
		changes, status, err := c.request("POST", "/watch", form.Encode())
		if err == nil {
			c.apply(polled, changes)
			continue
		}
		log.Print(err)
		if !isTransient(status) { // The changes are gone (410), or a right is: load again on demand
			c.mutex.Lock()
			c.tenants = map[string]*tenant{}
			c.mutex.Unlock()
		}
	}
}

func (c *Cache) apply(polled map[string]*tenant, changes reply) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	copied := map[*tenant]bool{}
	for _, event := range changes.Events {
		if event.Key == "" {
			continue
		}
		name, setting, _ := strings.Cut(strings.TrimPrefix(event.Key, root), "/")
		t := polled[name]
		if event.Revision <= t.revision {
			continue // The load has seen this change
		}
		if !copied[t] {
			t.settings, copied[t] = clone(t.settings), true
		}
		if event.Value != nil {
			t.settings[setting] = *event.Value
		} else {
			delete(t.settings, setting)
		}
	}
	for _, t := range polled {
		if t.revision < changes.Revision {
			t.revision = changes.Revision
		}
	}
}

func clone(settings map[string]string) map[string]string {
	result := make(map[string]string, len(settings))
	for setting, value := range settings {
		result[setting] = value
	}
	return result
}

// isTransient tells whether another attempt may succeed. Status 0 means that no response came.
func isTransient(status int) bool {
	return status == 0 || status == 429 || status >= 500
}

// request tries the nodes in turn for 30 seconds. It also returns the last status.
func (c *Cache) request(method, path, form string) (reply, int, error) {
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		turn := c.turn.Load()
		result, status, err := c.attempt(method, "https://"+c.nodes[turn]+path, form)
		if !isTransient(status) || time.Now().After(deadline) {
			return result, status, err
		}
		c.turn.CompareAndSwap(turn, (turn+1)%uint32(len(c.nodes)))
	}
}

func (c *Cache) attempt(method, address, form string) (result reply, status int, err error) {
	request, err := http.NewRequest(method, address, strings.NewReader(form))
	if err != nil {
		return result, 0, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("tierkv-forward", "true")
	response, err := c.client.Do(request)
	if err != nil {
		return result, 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return result, 0, err
	}
	if response.StatusCode != 200 {
		return result, response.StatusCode, fmt.Errorf("%s %s: %s", response.Proto, response.Status, body)
	}
	err = json.Unmarshal(body, &result)
	return result, 200, err
}

// main reads one name per line, and prints that tenant's settings.
func main() {
	pem, err := os.ReadFile(os.Getenv("TIERKV_AUTHORITY"))
	authority := x509.NewCertPool()
	if err != nil || !authority.AppendCertsFromPEM(pem) {
		log.Fatal("TIERKV_AUTHORITY must name a file with the CA's certificate")
	}
	cache := NewCache(strings.Split(os.Getenv("TIERKV_ENDPOINTS"), ","), os.Getenv("TIERKV_TOKEN"), authority)
	for names := bufio.NewScanner(os.Stdin); names.Scan(); {
		settings, err := cache.Get(names.Text())
		if err == nil {
			err = json.NewEncoder(os.Stdout).Encode(settings)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}
