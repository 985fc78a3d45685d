// Adapter for redsync 4.18.1: Redlock on five Redis nodes, with go-redis.
// go get github.com/go-redsync/redsync/v4 github.com/redis/go-redis/v9
package main

import (
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	client "github.com/redis/go-redis/v9"
)

const retryDelay = 100 * time.Millisecond

type request struct {
	Op      string
	Redis   []string
	Lock    string
	LeaseMs int64 `json:"lease_ms"`
	WaitMs  int64 `json:"wait_ms"`
}

type answer map[string]any

type adapter struct {
	sync  *redsync.Redsync
	mutex *redsync.Mutex
}

func (a *adapter) hello(ask request) (answer, error) {
	var pools []redis.Pool
	for _, url := range ask.Redis {
		options, err := client.ParseURL(url)
		if err != nil {
			return nil, err
		}
		pools = append(pools, goredis.NewPool(client.NewClient(options)))
	}
	a.sync = redsync.New(pools...)
	nodes := []string{"redis-1", "redis-2", "redis-3", "redis-4", "redis-5"}
	return answer{"ok": true, "lock": "redsync 4.18.1", "uses": nodes, "keys": []string{"{lock}"}}, nil
}

func (a *adapter) acquire(ask request) (answer, error) {
	a.mutex = a.sync.NewMutex(ask.Lock,
		redsync.WithExpiry(time.Duration(ask.LeaseMs)*time.Millisecond),
		redsync.WithTries(1+int(ask.WaitMs/retryDelay.Milliseconds())),
		redsync.WithRetryDelay(retryDelay))
	if err := a.mutex.Lock(); isRefusal(err) {
		return answer{"granted": false}, nil
	} else if err != nil {
		return nil, err
	}
	return answer{"granted": true, "valid_until_ms": a.mutex.Until().UnixMilli()}, nil
}

func (a *adapter) renew(request) (answer, error) {
	held, err := a.mutex.Extend()
	if !held && !isRefusal(err) {
		return nil, err
	}
	return answer{"held": held, "valid_until_ms": a.mutex.Until().UnixMilli()}, nil
}

func (a *adapter) release(request) (answer, error) {
	released, err := a.mutex.Unlock()
	if !released && !isRefusal(err) {
		return nil, err
	}
	return answer{"released": released}, nil
}

// isRefusal tells a no from a failure to reach the nodes.
func isRefusal(err error) bool {
	var taken *redsync.ErrTaken
	return errors.As(err, &taken) || errors.Is(err, redsync.ErrFailed) ||
		errors.Is(err, redsync.ErrExtendFailed) || errors.Is(err, redsync.ErrLockAlreadyExpired)
}

func main() {
	var a adapter
	calls := map[string]func(request) (answer, error){
		"hello": a.hello, "acquire": a.acquire, "renew": a.renew, "release": a.release,
	}
	input := json.NewDecoder(os.Stdin)
	output := json.NewEncoder(os.Stdout)
	for {
		var ask request
		if input.Decode(&ask) != nil {
			return
		}
		result, err := calls[ask.Op](ask)
		if err != nil {
			result = answer{"error": err.Error()}
		}
		if output.Encode(result) != nil {
			return
		}
	}
}
