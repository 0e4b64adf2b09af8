package main

import (
	"context"
	"fmt"
	"math/rand"
	"strconv"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	plainPrefix   = "k/"
	leasedPrefix  = "l/" // only the end of a lease deletes these
	ballastPrefix = "b/"
	plainKeys     = 8 // few, so that requests conflict
	longTimeout   = 5 * time.Second
)

type step struct {
	Do    string `json:"do"` // "get", "put" or "delete"
	Key   string `json:"key"`
	End   string `json:"end,omitempty"`
	At    int64  `json:"at,omitempty"` // the revision of a get
	Lease int64  `json:"lease,omitempty"`
}

type comparison struct {
	Key      string `json:"key"`
	Modified int64  `json:"modified"`
}

// request is a transaction, or a call of its own if it has one step and no comparison. Each put stores the request's id.
type request struct {
	If           *comparison
	Then, Else   []step
	Serializable bool
	Large        bool
}

func (r request) ops(steps []step, id string) []clientv3.Op {
	ops := []clientv3.Op{}
	for _, s := range steps {
		switch {
		case s.Do == "get" && r.Serializable:
			ops = append(ops, clientv3.OpGet(s.Key, clientv3.WithRange(s.End), clientv3.WithSerializable()))
		case s.Do == "get":
			ops = append(ops, clientv3.OpGet(s.Key, clientv3.WithRange(s.End), clientv3.WithRev(s.At)))
		case s.Do == "delete":
			ops = append(ops, clientv3.OpDelete(s.Key, clientv3.WithRange(s.End), clientv3.WithPrevKV()))
		case r.Large:
			ops = append(ops, clientv3.OpPut(s.Key, id+string(padding), clientv3.WithPrevKV()))
		default:
			ops = append(ops, clientv3.OpPut(s.Key, id, clientv3.WithLease(clientv3.LeaseID(s.Lease)), clientv3.WithPrevKV()))
		}
	}
	return ops
}

func (r request) op(id string) clientv3.Op {
	if r.If == nil && len(r.Then) == 1 {
		return r.ops(r.Then, id)[0]
	}
	var conditions []clientv3.Cmp
	if r.If != nil {
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(r.If.Key), "=", r.If.Modified))
	}
	return clientv3.OpTxn(conditions, r.ops(r.Then, id), r.ops(r.Else, id))
}

// unpack returns for each step what it read, or what it replaced.
func unpack(response clientv3.OpResponse) (header *pb.ResponseHeader, succeeded bool, results [][]*mvccpb.KeyValue) {
	switch {
	case response.Get() != nil:
		return response.Get().Header, true, append(results, response.Get().Kvs)
	case response.Put() != nil:
		return response.Put().Header, true, append(results, []*mvccpb.KeyValue{response.Put().PrevKv})
	case response.Del() != nil:
		return response.Del().Header, true, append(results, response.Del().PrevKvs)
	}
	for _, r := range response.Txn().Responses {
		switch {
		case r.GetResponseRange() != nil:
			results = append(results, r.GetResponseRange().Kvs)
		case r.GetResponsePut() != nil:
			results = append(results, []*mvccpb.KeyValue{r.GetResponsePut().PrevKv})
		default:
			results = append(results, r.GetResponseDeleteRange().GetPrevKvs())
		}
	}
	return response.Txn().Header, response.Txn().Succeeded, results
}

// send returns the revision of the answer, or 0 after an error.
func (w *workload) send(c *connection, r request, timeout time.Duration) (revision int64) {
	id := strconv.FormatInt(w.lastID.Add(1), 10)
	noted := record{"type": "kv", "id": id, "then": r.Then}
	if r.If != nil {
		noted["if"], noted["else"] = r.If, r.Else
	}
	if r.Serializable {
		noted["serializable"] = true
	}
	w.call(c, timeout, noted, func(ctx context.Context) error {
		response, err := c.Do(ctx, r.op(id))
		if err != nil {
			return err
		}
		header, succeeded, results := unpack(response)
		listed := []interface{}{}
		for _, kvs := range results {
			listed = append(listed, entries(kvs...))
			if len(kvs) > 0 && kvs[0] != nil {
				w.modified.Store(string(kvs[0].Key), kvs[0].ModRevision)
			}
		}
		if succeeded && r.Then[0].Do == "put" {
			w.acknowledged.Add(1)
			w.modified.Store(r.Then[0].Key, header.Revision)
		}
		revision = header.Revision
		noted["revision"], noted["succeeded"], noted["results"] = revision, succeeded, listed
		return nil
	})
	return revision
}

func all(prefix string) step {
	return step{Do: "get", Key: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}
}

func (w *workload) randomRequest(random *rand.Rand) request {
	order := random.Perm(plainKeys)
	on := func(do string, i int) step { return step{Do: do, Key: fmt.Sprint(plainPrefix, order[i])} }
	switch n := random.Intn(100); {
	case n < 25:
		return request{Then: []step{on("put", 0)}}
	case n < 31:
		return request{Then: []step{on("delete", 0)}}
	case n < 45:
		condition := comparison{Key: on("get", 0).Key}
		if modified, ok := w.modified.Load(condition.Key); ok && random.Intn(8) > 0 {
			condition.Modified = modified.(int64)
		}
		return request{If: &condition, Then: []step{on("put", 0)}, Else: []step{on("get", 0)}}
	case n < 53:
		return request{Then: []step{on("put", 0), on("delete", 1), on("put", 2), all(plainPrefix)}}
	case n < 55:
		half := step{Do: "delete", Key: plainPrefix, End: fmt.Sprint(plainPrefix, plainKeys/2)}
		return request{Then: []step{{Do: "put", Key: fmt.Sprint(plainPrefix, plainKeys-1)}, half}}
	case n < 67:
		return request{Then: []step{on("get", 0)}}
	case n < 73:
		return request{Then: []step{all(leasedPrefix)}}
	case n < 79:
		return request{Then: []step{on("get", 0), all(leasedPrefix)}}
	case n < 85:
		past := all(plainPrefix)
		past.At = w.recentRevision(random)
		return request{Then: []step{past}}
	default:
		return request{Then: []step{all(plainPrefix)}, Serializable: true}
	}
}

// recentRevision exists, and is sometimes compacted.
func (w *workload) recentRevision(random *rand.Rand) int64 {
	if revision := w.logged.Load() - random.Int63n(200); revision > 1 {
		return revision
	}
	return 1
}

// sendRequests sends about 75 requests a second in small bursts. It does not wait for answers, so a member that hangs
// does not take the load off the others.
func (w *workload) sendRequests(random *rand.Rand) {
	for sleep(w.load, between(random, 10, 70)) {
		for n := 1 + random.Intn(5); n > 0; n-- {
			w.spawn(random, func(random *rand.Rand) {
				r := w.randomRequest(random)
				// Most deadlines are shorter than a fault, so that they pass while the outcome is open.
				revision := w.send(w.pool.pick(random), r, between(random, 200, 2500))
				if revision != 0 && r.Then[0].Do != "get" { // the best moment to catch another member behind
					w.send(w.pool.pickMember(random), request{Then: []step{all(plainPrefix)}}, between(random, 200, 2500))
				}
			})
		}
	}
}

// writeBallast makes the log and the store grow, through whichever member works.
func (w *workload) writeBallast(n int) {
	for i, failures := 0, 0; i < n && failures < 10; {
		members := w.pool.members()
		r := request{Then: []step{{Do: "put", Key: fmt.Sprint(ballastPrefix, i%4)}}, Large: true}
		if w.send(members[failures%len(members)], r, time.Second) != 0 {
			i++
		} else {
			failures++
		}
	}
}

// compact never passes the recorder of the log.
func (w *workload) compact(random *rand.Rand) {
	for sleep(w.load, between(random, 1000, 4000)) {
		c, at := w.pool.pick(random), w.recentRevision(random)
		w.call(c, time.Second, record{"type": "compact", "at": at}, func(ctx context.Context) error {
			_, err := c.Compact(ctx, at)
			return err
		})
	}
}
