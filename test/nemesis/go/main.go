// The clients of the nemesis test: paced, seeded load through etcd's Go client. Every request and answer is appended to a
// history file, which test/nemesis/check.py judges.
//
//	workload SEED HISTORY
//
// It reads one JSON command a line from standard input and answers each with a line. The load begins with the first list of
// members and ends with "finish" or with the input.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

type command struct {
	Members []member // from now on
	Ballast int      // write so many large values
	Finish  float64  // end the load and read the final state, within so many seconds
}

type workload struct {
	history *history
	pool    *pool

	load    context.Context // ends when no more requests are to be sent
	endLoad func()
	running sync.WaitGroup // goroutines that end with load

	lastID       atomic.Int64
	acknowledged atomic.Int64 // writes
	newest       atomic.Int64 // the highest revision in any answer
	logged       atomic.Int64 // the log is in the history up to this revision
	resumed      [2]atomic.Int64
	modified     sync.Map // key: the mod revision last read, for comparisons
}

func must(err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "workload: %v\n", err)
		os.Exit(1)
	}
}

// fork returns a generator for another goroutine.
func fork(random *rand.Rand) *rand.Rand { return rand.New(rand.NewSource(random.Int63())) }

func between(random *rand.Rand, lowMs, highMs int) time.Duration {
	return time.Duration(lowMs+random.Intn(highMs-lowMs+1)) * time.Millisecond
}

// sleep returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func raise(value *atomic.Int64, to int64) {
	for old := value.Load(); old < to && !value.CompareAndSwap(old, to); old = value.Load() {
	}
}

func (w *workload) spawn(random *rand.Rand, job func(*rand.Rand)) {
	own := fork(random)
	w.running.Add(1)
	go func() {
		defer w.running.Done()
		job(own)
	}()
}

func (w *workload) start(random *rand.Rand) {
	go w.recordLog(fork(random))
	for i, prefix := range []string{plainPrefix, leasedPrefix} {
		go w.watchResuming(prefix, &w.resumed[i])
	}
	w.spawn(random, w.sendRequests)
	w.spawn(random, w.compact)
	w.spawn(random, w.streamAll)
	for i := 0; i < 4; i++ {
		w.spawn(random, w.useLeases)
		w.spawn(random, w.watchBriefly)
	}
}

// finish needs a healthy cluster. It returns what did not happen in time, or "".
func (w *workload) finish(limit time.Duration) string {
	w.endLoad()
	w.running.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	until := func(done func() bool) bool {
		for !done() {
			if !sleep(ctx, 50*time.Millisecond) {
				return false
			}
		}
		return true
	}
	for _, c := range w.pool.members() {
		if !until(func() bool { list, err := c.Leases(ctx); return err == nil && len(list.Leases) == 0 }) {
			return "leases that nobody renews do not end on " + c.name
		}
	}
	// Under each prefix, so that every watcher has a last event to wait for.
	last := request{Then: []step{{Do: "put", Key: plainPrefix + "end"}, {Do: "put", Key: leasedPrefix + "end"}}}
	var end int64
	if !until(func() bool { end = w.send(w.pool.balanced, last, longTimeout); return end != 0 }) {
		return "the last write fails"
	}
	everything := request{Then: []step{{Do: "get", Key: "\x00", End: "\x00"}}}
	for _, c := range w.pool.members() {
		if !until(func() bool { return w.send(c, everything, longTimeout) != 0 }) {
			return "the last read fails on " + c.name
		}
	}
	if !until(func() bool { return w.resumed[0].Load() >= end && w.resumed[1].Load() >= end }) {
		return "a resuming watcher does not get the last write"
	}
	if !until(func() bool { return w.logged.Load() >= w.newest.Load() }) {
		return fmt.Sprintf("watches end at revision %d, answers at %d", w.logged.Load(), w.newest.Load())
	}
	w.history.add(record{"type": "end"})
	return ""
}

func main() {
	if len(os.Args) != 3 {
		must(fmt.Errorf("usage: workload SEED HISTORY"))
	}
	seed, err := strconv.ParseInt(os.Args[1], 10, 64)
	must(err)
	random := rand.New(rand.NewSource(seed))
	w := &workload{history: openHistory(os.Args[2]), pool: &pool{}}
	w.load, w.endLoad = context.WithCancel(context.Background())
	w.logged.Store(1)

	started := false
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		must(json.Unmarshal(lines.Bytes(), &c))
		failure := ""
		switch {
		case c.Members != nil:
			w.pool.set(c.Members)
			if !started {
				w.start(random)
				started = true
			}
		case c.Ballast > 0:
			w.writeBallast(c.Ballast)
		case c.Finish > 0:
			failure = w.finish(time.Duration(c.Finish * float64(time.Second)))
		}
		must(json.NewEncoder(os.Stdout).Encode(record{"writes": w.acknowledged.Load(), "failure": failure}))
	}
	w.endLoad()
	w.running.Wait() // a write in flight may be in the log already, so it has to be in the history
	w.history.close()
}
