// Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
// If it dies, another replica runs that tick again when the lease has run out.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

const (
	job = "settle-invoices"
	// With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
	period = 10 * time.Second
	offset = 2 * time.Hour
	// Longer than your slowest run. It is also how long a crash delays the tick.
	lease = 12 * time.Second
)

// dueTick returns the first unfinished tick, and whether it is due by the clock of Redis.
func dueTick(ctx context.Context, store *redis.Client) (time.Time, bool, error) {
	now, err := store.Time(ctx).Result()
	if err != nil {
		return time.Time{}, false, err
	}
	latest := now.Add(-offset).Truncate(period).Add(offset)
	if err := store.ZAddNX(ctx, "next-tick", redis.Z{Score: float64(latest.Unix()), Member: job}).Err(); err != nil {
		return time.Time{}, false, err
	}
	score, err := store.ZScore(ctx, "next-tick", job).Result()
	if err != nil {
		return time.Time{}, false, err
	}
	tick := time.Unix(int64(score), 0)
	if tick.Before(latest) {
		log.Printf("the tick of %s is more than a period late", tick)
	}
	return tick, !tick.After(now), nil
}

func runDueTick(ctx context.Context, store *redis.Client) error {
	if _, due, err := dueTick(ctx, store); !due {
		return err
	}
	lock := redsync.New(goredis.NewPool(store)).NewMutex("lock:"+job, redsync.WithExpiry(lease))
	var taken *redsync.ErrTaken
	if err := lock.TryLockContext(ctx); errors.As(err, &taken) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.UnlockContext(ctx)
	// Read the tick again, because another replica may have finished it just now.
	tick, due, err := dueTick(ctx, store)
	if !due {
		return err
	}
	if err := pay(tick); err != nil {
		return err
	}
	// GT keeps a replica that has overstayed its lease from undoing later ticks.
	return store.ZAddGT(ctx, "next-tick", redis.Z{Score: float64(tick.Add(period).Unix()), Member: job}).Err()
}

// Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank.
func pay(tick time.Time) error {
	url := fmt.Sprintf("%s/run?slot=%d", os.Getenv("AEGIS_JOB_URL"), tick.Unix())
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", fmt.Sprintf("%s-%d", job, tick.Unix())) // "paid before" must count as success
	response, err := (&http.Client{Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the bank answered %s", response.Status)
	}
	return nil
}

func main() {
	options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	options.DialTimeout, options.ReadTimeout = 5*time.Second, 5*time.Second
	store := redis.NewClient(options)
	defer store.Close()

	// A stop ends the loop. The job does not get this context, so it can finish.
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer cancel()
	for stopping.Err() == nil {
		if err := runDueTick(context.Background(), store); err != nil {
			log.Printf("%s failed: %v", job, err)
		}
		time.Sleep(time.Second)
	}
}
