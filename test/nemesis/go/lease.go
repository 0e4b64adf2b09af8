package main

import (
	"context"
	"fmt"
	"math/rand"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	leasedKeys   = 24 // shared by all leases, so that keys move from one to another
	leaseTimeout = time.Second
)

// useLeases grants one lease after another, attaches keys, renews it for a while, and revokes it or lets it expire.
func (w *workload) useLeases(random *rand.Rand) {
	for sleep(w.load, between(random, 50, 300)) {
		lease := w.grant(w.pool.pick(random), 2+random.Int63n(2))
		if lease == 0 {
			continue
		}
		put := func(lease clientv3.LeaseID) {
			key := fmt.Sprint(leasedPrefix, random.Intn(leasedKeys))
			w.send(w.pool.pick(random), request{Then: []step{{Do: "put", Key: key, Lease: int64(lease)}}}, leaseTimeout)
		}
		for n := 1 + random.Intn(3); n > 0; n-- {
			put(lease)
		}
		for n := random.Intn(7); n > 0 && sleep(w.load, between(random, 200, 1200)); n-- {
			w.renew(w.pool.pick(random), lease)
		}
		switch random.Intn(5) {
		case 0, 1:
			w.revoke(w.pool.pick(random), lease)
			put(lease) // has to be refused
		case 2:
			put(clientv3.NoLease) // takes the key from its lease
		}
	}
}

// grant returns 0 after an error.
func (w *workload) grant(c *connection, seconds int64) (lease clientv3.LeaseID) {
	r := record{"type": "grant"}
	w.call(c, leaseTimeout, r, func(ctx context.Context) error {
		response, err := c.Grant(ctx, seconds)
		if err == nil {
			lease, r["lease"], r["ttl"] = response.ID, response.ID, response.TTL
		}
		return err
	})
	return lease
}

func (w *workload) renew(c *connection, lease clientv3.LeaseID) {
	r := record{"type": "renew", "lease": lease}
	w.call(c, leaseTimeout, r, func(ctx context.Context) error {
		response, err := c.KeepAliveOnce(ctx, lease)
		if err == nil {
			r["ttl"] = response.TTL
		}
		return err
	})
}

func (w *workload) revoke(c *connection, lease clientv3.LeaseID) {
	r := record{"type": "revoke", "lease": lease}
	w.call(c, leaseTimeout, r, func(ctx context.Context) error {
		response, err := c.Revoke(ctx, lease)
		if err == nil {
			r["revision"] = response.Header.Revision
		}
		return err
	})
}
