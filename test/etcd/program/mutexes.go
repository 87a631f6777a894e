package main

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

// routedKV sends the calls of the package concurrency through a router.
type routedKV struct {
	pb.KVClient
	nodes router
}

func (kv routedKV) Range(ctx context.Context, request *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	reply := &pb.RangeResponse{}
	return reply, kv.nodes.Invoke(ctx, "/etcdserverpb.KV/Range", request, reply)
}

func (kv routedKV) DeleteRange(ctx context.Context, request *pb.DeleteRangeRequest, _ ...grpc.CallOption) (*pb.DeleteRangeResponse, error) {
	reply := &pb.DeleteRangeResponse{}
	return reply, kv.nodes.Invoke(ctx, "/etcdserverpb.KV/DeleteRange", request, reply)
}

func (kv routedKV) Txn(ctx context.Context, request *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	reply := &pb.TxnResponse{}
	return reply, kv.nodes.Invoke(ctx, "/etcdserverpb.KV/Txn", request, reply)
}

func sessionOf(client *clientv3.Client, lease clientv3.LeaseID) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithLease(lease))
	if err != nil {
		fail(err)
	}
	return session
}

func goMutex(client *clientv3.Client, _ router, name string, lease clientv3.LeaseID) locker {
	mutex := concurrency.NewMutex(sessionOf(client, lease), name)
	return locker{lock: mutex.Lock, unlock: mutex.Unlock}
}

func goElection(client *clientv3.Client, _ router, name string, lease clientv3.LeaseID) locker {
	election := concurrency.NewElection(sessionOf(client, lease), name)
	campaign := func(ctx context.Context) error { return election.Campaign(ctx, "candidate") }
	return locker{lock: campaign, unlock: election.Resign}
}
