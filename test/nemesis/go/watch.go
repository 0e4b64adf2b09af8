package main

import (
	"context"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// openWatch records a new watch of the prefix from `start` on. It returns the function that records a response and gives the
// revision of its last event, or 0.
func (w *workload) openWatch(kind string, c *connection, prefix string, start int64) func(clientv3.WatchResponse) int64 {
	id := w.lastID.Add(1)
	w.history.add(record{"type": "watch", "watch": id, "kind": kind, "to": c.name, "prefix": prefix, "start": start,
		"call": now()})
	return func(response clientv3.WatchResponse) (last int64) {
		if response.Canceled && response.CompactRevision == 0 {
			return 0
		}
		r := record{"type": "response", "watch": id, "return": now()}
		switch {
		case response.CompactRevision != 0:
			r["compacted"] = response.CompactRevision
		case len(response.Events) > 0:
			events := []interface{}{}
			for _, e := range response.Events {
				events = append(events, []interface{}{entry(e.Kv), entry(e.PrevKv)})
				last = e.Kv.ModRevision
			}
			r["events"] = events
			raise(&w.newest, last)
		case response.Created:
			r["created"] = response.Header.Revision
		default:
			r["progress"] = response.Header.Revision
		}
		w.history.add(r)
		return last
	}
}

// recordLog watches all keys from the first revision on, at one member after another.
func (w *workload) recordLog(random *rand.Rand) {
	patience := time.Second
	for {
		c, start := w.pool.pickMember(random), w.logged.Load()+1
		ctx, cancel := context.WithTimeout(context.Background(), patience+between(random, 1000, 4000))
		silence := time.AfterFunc(patience, cancel)
		note := w.openWatch("log", c, "", start)
		for response := range c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(start)) {
			raise(&w.logged, note(response))
			silence.Reset(patience)
		}
		cancel()
		if w.logged.Load() >= start {
			patience = time.Second
		} else { // on a slow machine the first response may take long
			patience += patience / 4
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// watchResuming leaves it to the client library to carry a watch from member to member. `seen` is its last revision.
func (w *workload) watchResuming(prefix string, seen *atomic.Int64) {
	for c := w.pool.balanced; ; time.Sleep(50 * time.Millisecond) {
		start := seen.Load() + 1
		note := w.openWatch("resuming", c, prefix, start)
		for response := range c.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(start),
			clientv3.WithPrevKV()) {
			raise(seen, note(response))
			raise(seen, response.CompactRevision-1)
		}
	}
}

// watchBriefly opens watches from the past, the present or the future, and asks for their progress. It uses bare streams:
// the client library itself repeats a revision if it resumes after a progress notification, or without a start revision.
func (w *workload) watchBriefly(random *rand.Rand) {
	for sleep(w.load, between(random, 50, 500)) {
		c := w.pool.pickMember(random)
		prefix := []string{plainPrefix, leasedPrefix, plainPrefix + "0"}[random.Intn(3)]
		start := []int64{0, w.recentRevision(random), w.logged.Load() + random.Int63n(30)}[random.Intn(3)]
		ctx, cancel := context.WithTimeout(w.load, between(random, 500, 8000))
		if stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx); err == nil {
			create := &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)),
				StartRevision: start, PrevKv: true}
			note := w.openWatch("brief", c, prefix, start)
			go askForProgress(stream, create, between(random, 100, 1000))
			receive(stream, note)
		}
		cancel()
	}
}

func askForProgress(stream pb.Watch_WatchClient, create *pb.WatchCreateRequest, interval time.Duration) {
	next := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
	for stream.Send(next) == nil && sleep(stream.Context(), interval) {
		next = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
	}
}

func receive(stream pb.Watch_WatchClient, note func(clientv3.WatchResponse) int64) {
	for {
		r, err := stream.Recv()
		if err != nil {
			return
		}
		response := clientv3.WatchResponse{Header: *r.Header, CompactRevision: r.CompactRevision, Created: r.Created,
			Canceled: r.Canceled}
		for _, e := range r.Events {
			response.Events = append(response.Events, (*clientv3.Event)(e))
		}
		note(response)
		if r.Canceled {
			return
		}
	}
}
