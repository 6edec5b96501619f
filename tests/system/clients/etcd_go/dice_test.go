// Random requests over a few keys and leases, so that they often meet. Some are invalid.
package story

import (
	"math/rand"

	"github.com/golang/protobuf/proto"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

type call struct {
	method, path    string // Of gRPC and of JSON
	request, answer proto.Message
}

type dice struct {
	*rand.Rand
	revision int64 // Of the stores
	// Whether a request may still get a part that can fail. Of two faults, the stores may name different ones.
	mayFail bool
}

func pick[T any](d *dice, choices ...T) T { return choices[d.Intn(len(choices))] }

func (d *dice) oneIn(n int) bool { return d.Intn(n) == 0 }

func (d *dice) risk(n int) bool {
	risks := d.mayFail && d.oneIn(n)
	d.mayFail = d.mayFail && !risks
	return risks
}

// etcd keeps the order of equal rows only among twelve at most.
func (d *dice) key() []byte {
	return []byte("~" + pick(d, "", "a", "a\x00", "a/1", "a/2", "b", "c", "d", "e\n\"", "é", "\xff", "\xff\xff"))
}

func (d *dice) end() []byte   { return pick(d, nil, nil, nil, d.key(), d.key(), []byte("\x7f")) }
func (d *dice) value() []byte { return []byte(pick(d, "", "1", "2", "10", "\x00\xff")) }
func (d *dice) lease() int64  { return pick[int64](d, 1, 2, 1<<53+1, -7) }
func (d *dice) recent() int64 { return d.revision + 1 - d.Int63n(20) }

func (d *dice) get() *pb.RangeRequest {
	r := &pb.RangeRequest{Key: d.key(), RangeEnd: pick(d, d.end(), []byte{0}), Limit: pick[int64](d, 0, 0, 1, 3, -1),
		KeysOnly: d.oneIn(4), CountOnly: d.oneIn(8)}
	if d.oneIn(3) {
		r.SortOrder = pick(d, pb.RangeRequest_ASCEND, pb.RangeRequest_DESCEND)
		r.SortTarget = pb.RangeRequest_SortTarget(d.Intn(5))
	}
	if d.oneIn(4) {
		*pick(d, &r.MinModRevision, &r.MaxModRevision, &r.MinCreateRevision, &r.MaxCreateRevision) = d.recent()
	}
	if d.risk(3) {
		r.Revision = d.recent()
	} else if d.risk(50) {
		r.Key = nil
	}
	return r
}

func (d *dice) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: d.key(), Value: d.value(), PrevKv: d.oneIn(2)}
	if d.risk(4) {
		r.Lease, r.IgnoreLease = d.lease(), d.oneIn(20)
	} else if d.risk(5) {
		r.IgnoreValue, r.IgnoreLease, r.Value = d.oneIn(2), d.oneIn(2), pick(d, nil, nil, r.Value)
	}
	return r
}

func (d *dice) delete() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: d.key(), RangeEnd: d.end(), PrevKv: d.oneIn(2)}
}

func (d *dice) compare() *pb.Compare {
	c := &pb.Compare{Key: d.key(), RangeEnd: d.end(), Result: pb.Compare_CompareResult(d.Intn(4)),
		Target: pb.Compare_CompareTarget(d.Intn(5))}
	switch c.Target {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: d.Int63n(5) - 1}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: pick(d, 0, d.recent())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: pick(d, 0, d.recent())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: d.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: pick(d, 0, d.lease())}
	}
	return c
}

// A branch has one inner transaction at most: etcd overlooks it if one deletes what an earlier one has put.
func (d *dice) branch(depth int) (ops []*pb.RequestOp) {
	for n := d.Intn(5); n > 0; n-- {
		op := &pb.RequestOp{}
		switch kind := d.Intn(8); {
		case kind < 2 && depth > 0:
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: d.txn(depth - 1)}
			depth = 0
		case kind < 4:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: d.get()}
		case kind < 7:
			op.Request = &pb.RequestOp_RequestPut{RequestPut: d.put()}
		default:
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: d.delete()}
		}
		ops = append(ops, op)
	}
	return ops
}

func (d *dice) txn(depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{Success: d.branch(depth), Failure: d.branch(depth)}
	for n := d.Intn(3); n > 0; n-- {
		r.Compare = append(r.Compare, d.compare())
	}
	return r
}

func (d *dice) call() call {
	d.mayFail = true
	switch kind := d.Intn(100); {
	case kind < 20:
		return call{"KV/Range", "kv/range", d.get(), &pb.RangeResponse{}}
	case kind < 40:
		return call{"KV/Put", "kv/put", d.put(), &pb.PutResponse{}}
	case kind < 45:
		return call{"KV/DeleteRange", "kv/deleterange", d.delete(), &pb.DeleteRangeResponse{}}
	case kind < 47:
		return call{"KV/Compact", "kv/compaction", &pb.CompactionRequest{Revision: d.recent()},
			&pb.CompactionResponse{}}
	case kind < 51:
		return call{"Lease/LeaseGrant", "lease/grant", &pb.LeaseGrantRequest{ID: d.lease(), TTL: 3600},
			&pb.LeaseGrantResponse{}}
	case kind < 53:
		return call{"Lease/LeaseRevoke", "lease/revoke", &pb.LeaseRevokeRequest{ID: d.lease()},
			&pb.LeaseRevokeResponse{}}
	case kind < 56:
		return call{"Lease/LeaseTimeToLive", "lease/timetolive",
			&pb.LeaseTimeToLiveRequest{ID: d.lease(), Keys: !d.oneIn(4)}, &pb.LeaseTimeToLiveResponse{}}
	case kind < 57:
		return call{"Lease/LeaseLeases", "lease/leases", &pb.LeaseLeasesRequest{}, &pb.LeaseLeasesResponse{}}
	}
	return call{"KV/Txn", "kv/txn", d.txn(2), &pb.TxnResponse{}}
}
