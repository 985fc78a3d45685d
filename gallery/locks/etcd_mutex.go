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
	locks   map[string]*lock
}

type lock struct {
	session *concurrency.Session
	mutex   *concurrency.Mutex
	// Ends the watch for a lost session.
	unwatch func() bool
}

func send(result answer) {
	line, _ := json.Marshal(result) // answers hold only plain values
	fmt.Println(string(line))
}

func (a *adapter) hello(_ context.Context, ask request) (answer, error) {
	a.address = ask.Etcd
	return answer{"ok": true, "lock": "etcd concurrency.Mutex 3.7.4", "uses": []string{"etcd"},
		"several_locks": true, "cancel": true}, nil
}

func (a *adapter) acquire(ctx context.Context, ask request) (_ answer, err error) {
	if a.client == nil {
		if a.client, err = clientv3.New(clientv3.Config{Endpoints: []string{a.address}}); err != nil {
			return nil, err
		}
	}
	seconds := max((ask.LeaseMs+999)/1000, shortestSeconds)
	var l lock
	if l.session, err = concurrency.NewSession(a.client, concurrency.WithTTL(int(seconds))); err != nil {
		return nil, err
	}
	l.mutex = concurrency.NewMutex(l.session, "/locks/"+ask.Lock)
	if err = l.take(ctx, time.Duration(ask.WaitMs)*time.Millisecond); err != nil {
		_ = l.session.Close() // if this fails, the lease ends by itself
		if errors.Is(err, concurrency.ErrLocked) || errors.Is(err, context.DeadlineExceeded) {
			return answer{"granted": false}, nil
		}
		return nil, err
	}
	l.unwatch = context.AfterFunc(l.session.Ctx(), func() { send(answer{"lost": true, "lock": ask.Lock}) })
	a.locks[ask.Lock] = &l
	return answer{"granted": true, "renews": true, "lease_ms": seconds * 1000, "fence": l.mutex.Header().Revision}, nil
}

func (l *lock) take(ctx context.Context, wait time.Duration) error {
	if wait == 0 {
		return l.mutex.TryLock(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return l.mutex.Lock(ctx)
}

func (a *adapter) renew(context.Context, request) (answer, error) {
	return answer{"unsupported": true}, nil // the session's keep-alives keep the lock
}

func (a *adapter) release(ctx context.Context, ask request) (answer, error) {
	l := a.locks[ask.Lock]
	l.unwatch()
	defer l.session.Close()
	// The library does not tell whether the key was still there.
	return answer{"released": nil}, l.mutex.Unlock(ctx)
}

func main() {
	a := adapter{locks: map[string]*lock{}}
	calls := map[string]func(context.Context, request) (answer, error){
		"hello": a.hello, "acquire": a.acquire, "renew": a.renew, "release": a.release,
	}
	cancelCall := func() {}
	// Keep reading while a call is under way, because `cancel` comes then.
	for input := json.NewDecoder(os.Stdin); ; {
		var ask request
		if input.Decode(&ask) != nil {
			return
		}
		if ask.Op == "cancel" {
			cancelCall()
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancelCall = cancel
		go func() {
			result, err := calls[ask.Op](ctx, ask)
			if err != nil {
				result = answer{"error": err.Error()}
			}
			send(result)
		}()
	}
}
