package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

type member struct {
	Name     string
	Endpoint string
	Old      bool // runs an earlier release
}

type connection struct {
	*clientv3.Client
	name string
}

// pool has a client for each member, and one that balances over all of them.
type pool struct {
	mutex    sync.Mutex
	known    map[string]member // by endpoint; replaced, never changed
	single   []*connection     // likewise
	balanced *connection
}

func (p *pool) connect(name string, endpoints ...string) *connection {
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	// gRPC's default would leave a restarted member without clients for seconds.
	reconnect := grpc.ConnectParams{MinConnectTimeout: 5 * time.Second,
		Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.5, MaxDelay: 300 * time.Millisecond}}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, LogConfig: &quiet,
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(reconnect), grpc.WithChainUnaryInterceptor(p.noteAttempt)}})
	must(err)
	return &connection{client, name}
}

func (p *pool) set(members []member) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	before := map[string]*connection{}
	for _, c := range p.single {
		before[c.name] = c
	}
	p.known, p.single = map[string]member{}, nil
	endpoints := []string{}
	for _, m := range members {
		c := before[m.Name]
		if c == nil {
			c = p.connect(m.Name, m.Endpoint)
		}
		delete(before, m.Name)
		p.known[m.Endpoint], p.single, endpoints = m, append(p.single, c), append(endpoints, m.Endpoint)
	}
	for _, c := range before {
		removed := c
		time.AfterFunc(2*longTimeout, func() { removed.Close() }) // after its requests
	}
	if p.balanced == nil {
		p.balanced = p.connect("any", endpoints...)
	} else {
		p.balanced.SetEndpoints(endpoints...)
	}
}

func (p *pool) members() []*connection {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.single
}

func (p *pool) isOld(c *connection) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.known[c.Endpoints()[0]].Old
}

func (p *pool) pickMember(random *rand.Rand) *connection {
	all := p.members()
	return all[random.Intn(len(all))]
}

func (p *pool) pick(random *rand.Rand) *connection {
	if random.Intn(3) == 0 {
		return p.balanced
	}
	return p.pickMember(random)
}

type attemptsKey struct{}

// noteAttempt runs inside the client's retry loop, so the history shows when and why the client sent a request again.
func (p *pool) noteAttempt(ctx context.Context, method string, request, reply interface{}, cc *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	p.mutex.Lock()
	known := p.known
	p.mutex.Unlock()
	var reached peer.Peer
	err := invoke(ctx, method, request, reply, cc, append(options, grpc.Peer(&reached))...)
	if reached.Addr == nil {
		return err
	}
	m := known[reached.Addr.String()]
	if attempts, ok := ctx.Value(attemptsKey{}).(*[]string); ok {
		*attempts = append(*attempts, fmt.Sprintf("%s: %v", m.Name, status.Code(err)))
	}
	// Earlier releases answer this code at a write's deadline, and the client then sends the write again. They cannot be fixed.
	if m.Old && status.Code(err) == codes.DeadlineExceeded {
		return status.Error(codes.Unavailable, "deadline exceeded on an earlier release")
	}
	return err
}

// call runs one request and records it with its times and its error. `do` adds the answer to the record.
func (w *workload) call(c *connection, timeout time.Duration, r record, do func(context.Context) error) bool {
	attempts := []string{}
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), attemptsKey{}, &attempts), timeout)
	defer cancel()
	r["to"], r["call"] = c.name, now()
	err := do(ctx)
	r["return"] = now()
	if err != nil {
		r["error"] = err.Error()
	}
	if len(attempts) > 1 {
		r["attempts"] = attempts
	}
	if revision, ok := r["revision"].(int64); ok {
		raise(&w.newest, revision)
	}
	w.history.add(r)
	return err == nil
}
