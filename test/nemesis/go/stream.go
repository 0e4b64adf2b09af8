package main

import (
	"context"
	"io"
	"math/rand"
	"strconv"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

// rangePart is a RangeStreamResponse, which this client is too old to know.
type rangePart struct {
	Response *pb.RangeResponse `protobuf:"bytes,1,opt,name=range_response"`
}

func (p *rangePart) Reset()         { *p = rangePart{} }
func (p *rangePart) String() string { return p.Response.String() }
func (p *rangePart) ProtoMessage()  {}

// stream reads all keys in several messages, and records them as one read at the revision in the last header.
func (w *workload) stream(c *connection) {
	id := strconv.FormatInt(w.lastID.Add(1), 10)
	noted := record{"type": "kv", "id": id, "then": []step{{Do: "get", Key: "\x00", End: "\x00"}}}
	w.call(c, longTimeout, noted, func(ctx context.Context) error {
		stream, err := c.ActiveConnection().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/etcdserverpb.KV/RangeStream",
			grpc.MaxCallRecvMsgSize(64<<20))
		if err != nil {
			return err
		}
		if err = stream.SendMsg(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}); err != nil {
			return err
		}
		rows, revision, messages := []interface{}{}, int64(0), 0
		for part := (rangePart{}); ; messages++ {
			if err = stream.RecvMsg(&part); err == io.EOF {
				break
			} else if err != nil {
				return err
			}
			rows, revision = append(rows, entries(part.Response.Kvs...)...), part.Response.GetHeader().GetRevision()
		}
		noted["revision"], noted["succeeded"], noted["results"], noted["messages"] = revision, true, []interface{}{rows}, messages
		return nil
	})
}

// streamAll leaves out members of earlier releases, which lack the call or name a wrong revision.
func (w *workload) streamAll(random *rand.Rand) {
	for sleep(w.load, between(random, 100, 500)) {
		if c := w.pool.pickMember(random); !w.pool.isOld(c) {
			w.spawn(random, func(*rand.Rand) { w.stream(c) })
		}
	}
}
