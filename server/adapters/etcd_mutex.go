// Adapter for concurrency.Mutex in etcd's client 3.7.4: a key that lives as long as the lease of its session.
// go get go.etcd.io/etcd/client/v3
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// etcd lengthens shorter leases to this.
const shortestSeconds = 2

type request struct {
	Op      string
	Etcd    string
	Lock    string
	LeaseMs int64 `json:"lease_ms"`
	WaitMs  int64 `json:"wait_ms"`
}

type answer map[string]any

type adapter struct {
	address string
	client  *clientv3.Client
	session *concurrency.Session
	mutex   *concurrency.Mutex
	// Ends the watch for a lost session.
	unwatch func() bool
}

func send(result answer) {
	line, _ := json.Marshal(result) // answers hold only plain values
	fmt.Println(string(line))
}

func (a *adapter) hello(ask request) (answer, error) {
	a.address = ask.Etcd
	return answer{"ok": true, "lock": "etcd concurrency.Mutex 3.7.4", "uses": []string{"etcd"}}, nil
}

func (a *adapter) acquire(ask request) (_ answer, err error) {
	if a.client == nil {
		if a.client, err = clientv3.New(clientv3.Config{Endpoints: []string{a.address}}); err != nil {
			return nil, err
		}
	}
	seconds := max((ask.LeaseMs+999)/1000, shortestSeconds)
	if a.session, err = concurrency.NewSession(a.client, concurrency.WithTTL(int(seconds))); err != nil {
		return nil, err
	}
	a.mutex = concurrency.NewMutex(a.session, "/locks/"+ask.Lock)
	if err = a.lock(time.Duration(ask.WaitMs) * time.Millisecond); err != nil {
		_ = a.session.Close() // if this fails, the lease ends by itself
		if errors.Is(err, concurrency.ErrLocked) || errors.Is(err, context.DeadlineExceeded) {
			return answer{"granted": false}, nil
		}
		return nil, err
	}
	a.unwatch = context.AfterFunc(a.session.Ctx(), func() { send(answer{"lost": true}) })
	return answer{"granted": true, "renews": true, "lease_ms": seconds * 1000, "fence": a.mutex.Header().Revision}, nil
}

func (a *adapter) lock(wait time.Duration) error {
	if wait == 0 {
		return a.mutex.TryLock(context.Background())
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	return a.mutex.Lock(ctx)
}

func (a *adapter) renew(request) (answer, error) {
	return answer{"unsupported": true}, nil // the session's keep-alives keep the lock
}

func (a *adapter) release(request) (answer, error) {
	a.unwatch()
	defer a.session.Close()
	// The library does not tell whether the key was still there.
	return answer{"released": nil}, a.mutex.Unlock(context.Background())
}

func main() {
	var a adapter
	calls := map[string]func(request) (answer, error){
		"hello": a.hello, "acquire": a.acquire, "renew": a.renew, "release": a.release,
	}
	for input := json.NewDecoder(os.Stdin); ; {
		var ask request
		if input.Decode(&ask) != nil {
			return
		}
		result, err := calls[ask.Op](ask)
		if err != nil {
			result = answer{"error": err.Error()}
		}
		send(result)
	}
}
