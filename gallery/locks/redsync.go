// Adapter for redsync 4.18.1: Redlock on five Redis nodes, with go-redis.
// go get github.com/go-redsync/redsync/v4 github.com/redis/go-redis/v9
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	sync    *redsync.Redsync
	mutexes map[string]*redsync.Mutex
}

func (a *adapter) hello(_ context.Context, ask request) (answer, error) {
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
	return answer{"ok": true, "lock": "redsync 4.18.1", "uses": nodes, "keys": []string{"{lock}"},
		"several_locks": true, "cancel": true}, nil
}

func (a *adapter) acquire(ctx context.Context, ask request) (answer, error) {
	mutex := a.sync.NewMutex(ask.Lock,
		redsync.WithExpiry(time.Duration(ask.LeaseMs)*time.Millisecond),
		redsync.WithTries(1+int(ask.WaitMs/retryDelay.Milliseconds())),
		redsync.WithRetryDelay(retryDelay))
	a.mutexes[ask.Lock] = mutex
	if err := mutex.LockContext(ctx); isRefusal(ctx, err) {
		return answer{"granted": false}, nil
	} else if err != nil {
		return nil, err
	}
	return answer{"granted": true, "valid_until_ms": mutex.Until().UnixMilli()}, nil
}

func (a *adapter) renew(ctx context.Context, ask request) (answer, error) {
	mutex := a.mutexes[ask.Lock]
	held, err := mutex.ExtendContext(ctx)
	if !held && !isRefusal(ctx, err) {
		return nil, err
	}
	return answer{"held": held, "valid_until_ms": mutex.Until().UnixMilli()}, nil
}

func (a *adapter) release(ctx context.Context, ask request) (answer, error) {
	released, err := a.mutexes[ask.Lock].UnlockContext(ctx)
	if !released && !isRefusal(ctx, err) {
		return nil, err
	}
	return answer{"released": released}, nil
}

// isRefusal tells a no from a failure to reach the nodes, and from a cancelled call.
func isRefusal(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	var taken *redsync.ErrTaken
	return errors.As(err, &taken) || errors.Is(err, redsync.ErrFailed) ||
		errors.Is(err, redsync.ErrExtendFailed) || errors.Is(err, redsync.ErrLockAlreadyExpired)
}

func send(result answer) {
	line, _ := json.Marshal(result) // answers hold only plain values
	fmt.Println(string(line))
}

func main() {
	a := adapter{mutexes: map[string]*redsync.Mutex{}}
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
