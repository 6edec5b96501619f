// Loads, follows and edits keys with Go's standard library. See ../app-config.md.
package main

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

type client struct {
	nodes []string
	turn  int
}

type response struct {
	status     int
	etag, body string
}

// escape suits both paths and queries. In a path, "+" would be a plus, not a blank.
func escape(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}

func (c *client) attempt(method, path, body string, headers map[string]string) (response, error) {
	request, err := http.NewRequest(method, "http://"+c.nodes[c.turn]+path, strings.NewReader(body))
	if err != nil {
		return response{}, err
	}
	request.Header.Set("tierkv-forward", "true")
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	answer, err := (&http.Client{Timeout: 15 * time.Second}).Do(request)
	if err != nil {
		return response{}, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return response{answer.StatusCode, answer.Header.Get("ETag"), string(text)}, err
}

// request tries the nodes in turn for a minute.
func (c *client) request(method, path, body string, headers map[string]string) (response, error) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		answer, err := c.attempt(method, path, body, headers)
		if err != nil {
			answer = response{status: 503, body: err.Error()}
		}
		if answer.status == 200 || answer.status == 410 || answer.status == 412 {
			return answer, nil
		}
		if (answer.status != 429 && answer.status != 503) || time.Now().After(deadline) {
			return response{}, fmt.Errorf("%s %s: %s", method, path, answer.body)
		}
		c.turn = (c.turn + 1) % len(c.nodes)
	}
}

// follow passes all keys of the prefix to apply, now and after changes. It returns only with an error.
func (c *client) follow(prefix string, apply func(keys map[string]string) error) error {
	const initial = "initial=true"
	keys, position := map[string]string{}, initial
	for {
		answer, err := c.request("GET", "/watch?prefix="+escape(prefix)+"&wait=10s&"+position, "", nil)
		if err != nil {
			return err
		}
		if answer.status == 410 { // The history has lost our revision: load again
			keys, position = map[string]string{}, initial
			continue
		}
		var changes struct {
			Revision uint64
			Events   []struct{ Type, Key, Value string }
		}
		if err := json.Unmarshal([]byte(answer.body), &changes); err != nil {
			return err
		}
		for _, event := range changes.Events {
			if event.Type == "put" {
				keys[event.Key] = event.Value
			} else {
				delete(keys, event.Key)
			}
		}
		if position == initial || len(changes.Events) > 0 {
			if err := apply(keys); err != nil {
				return err
			}
		}
		position = fmt.Sprintf("after=%d", changes.Revision)
	}
}

// edit returns the new value. It starts over if another client writes the key first.
func (c *client) edit(key string, change func(value string) (string, error)) (string, error) {
	path := "/key/" + escape(key)
	for {
		old, err := c.request("GET", path+"?raw", "", nil)
		if err != nil {
			return "", err
		}
		value, err := change(old.body)
		if err != nil {
			return "", err
		}
		// All attempts share one Idempotency-Key, so the cluster applies at most one.
		id := make([]byte, 16)
		if _, err := rand.Read(id); err != nil {
			return "", err
		}
		headers := map[string]string{"If-Match": old.etag, "Idempotency-Key": hex.EncodeToString(id)}
		answer, err := c.request("PUT", path, value, headers)
		if err != nil {
			return "", err
		}
		if answer.status == 200 {
			return value, nil
		}
	}
}

func main() {
	c := client{nodes: []string{"127.0.0.1:8091"}}
	if endpoints := os.Getenv("TIERKV_ENDPOINTS"); endpoints != "" {
		c.nodes = strings.Split(endpoints, ",")
	}
	switch {
	case len(os.Args) == 3 && os.Args[1] == "follow":
		log.Fatal(c.follow(os.Args[2], func(keys map[string]string) error {
			return json.NewEncoder(os.Stdout).Encode(keys)
		}))
	case len(os.Args) == 3 && os.Args[1] == "increment":
		value, err := c.edit(os.Args[2], func(old string) (string, error) {
			number, err := strconv.ParseInt(old, 10, 64)
			return strconv.FormatInt(number+1, 10), err
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(value)
	default:
		log.Fatal("usage: go run config.go follow PREFIX | increment KEY")
	}
}
