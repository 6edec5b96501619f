// The story of http2_test.py, with net/http.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	client http.Client
	dials  int32
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(holds bool, what ...any) {
	if !holds {
		log.Panicln(what...)
	}
}

// Status 0: the caller has cancelled.
func ask(ctx context.Context, method, path string, body io.Reader, cookie string) (int, string) {
	request := must(http.NewRequestWithContext(ctx, method, os.Args[1]+path, body))
	if cookie != "" {
		request.Header.Set("Cookie", cookie)
	}
	response, err := client.Do(request)
	if errors.Is(err, context.Canceled) {
		return 0, ""
	}
	defer must(response, err).Body.Close()
	expect(response.ProtoMajor == 2, response.Proto)
	return response.StatusCode, string(must(io.ReadAll(response.Body)))
}

func pollsBegun() int {
	_, text := ask(context.Background(), "GET", "/metrics", nil, "")
	return must(strconv.Atoi(regexp.MustCompile(`\ntierkv_watch_requests_total (\d+)`).FindStringSubmatch(text)[1]))
}

// Returns when all of them wait in the server.
func polls(ctx context.Context, n int, key string, check func(int, string)) *sync.WaitGroup {
	var ended sync.WaitGroup
	all := pollsBegun() + n
	ended.Add(n)
	for i := 0; i < n; i++ {
		go func() {
			defer ended.Done()
			check(ask(ctx, "GET", "/watch?wait=5m&key="+key, nil, ""))
		}()
	}
	for pollsBegun() < all {
		time.Sleep(20 * time.Millisecond)
	}
	return &ended
}

// Sends half of a value, and returns the function that sends the rest.
func upload(key string) func() {
	reader, writer := io.Pipe()
	ended := make(chan bool)
	go func() {
		status, text := ask(context.Background(), "PUT", "/key/"+key, reader, "")
		expect(status == 200, "upload:", status, text)
		close(ended)
	}()
	must(io.WriteString(writer, "first half, "))
	return func() {
		must(io.WriteString(writer, "second half"))
		writer.Close()
		<-ended
	}
}

func main() {
	key, always, roots := os.Args[3], context.Background(), x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(os.Args[2])))
	client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true,
		Dial: func(network, address string) (net.Conn, error) {
			expect(atomic.AddInt32(&dials, 1) == 1, "a second connection is needed")
			return net.Dial(network, address)
		}}
	pollsBegun() // The client learns the server's limits

	finish := upload(key)
	waiting := polls(always, 1000, key, func(status int, text string) {
		expect(status == 200 && strings.Contains(text, "first half, second half"), "poll:", status, text)
	})
	for round := 0; round < 2; round++ {
		ctx, cancel := context.WithCancel(always)
		impatient := polls(ctx, 500, "quiet", func(status int, text string) { expect(status == 0, status, text) })
		cancel()
		impatient.Wait()
	}
	status, text := ask(always, "GET", "/livez", nil, "a="+strings.Repeat("Z", 40000))
	expect(status == 431 || (status == 200 && strings.HasSuffix(key, "nginx")), "cookie:", status, text)
	finish()
	waiting.Wait()

	if len(os.Args) > 4 {
		finish = upload(key)
		waiting = polls(always, 1, "quiet", func(int, string) {})
		expect(syscall.Kill(must(strconv.Atoi(os.Args[4])), syscall.SIGTERM) == nil, "no such process")
		waiting.Wait()
		finish()
	}
}
