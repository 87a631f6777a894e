package main

import (
	"context"
	"log"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

type etcdClient struct {
	*clientv3.Client
	task    task
	session *concurrency.Session
}

// connectEtcd begins with only the task's node, which is the first endpoint, so that the client
// opens its streams there.
func connectEtcd(t task) client {
	endpoints := t.Endpoints
	if t.Node != "" {
		endpoints = endpoints[:1]
	}
	etcd, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints,
		Logger:    zap.NewNop(),
		// By default, the client sends no pings. gRPC does not allow a shorter interval.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	return &etcdClient{Client: etcd, task: t}
}

func (c *etcdClient) working() { c.SetEndpoints(c.task.Endpoints...) }

func (c *etcdClient) ensureSession(ctx context.Context) error {
	if c.session != nil && c.session.Ctx().Err() == nil {
		return nil
	}
	lease, err := c.Grant(ctx, int64(c.task.TTLMs/1000))
	if err == nil {
		c.session, err = concurrency.NewSession(c.Client, concurrency.WithLease(lease.ID))
	}
	return err
}

func (c *etcdClient) lock(ctx context.Context, name string) (grant, error) {
	ctx = clientv3.WithRequireLeader(ctx)
	if err := c.ensureSession(ctx); err != nil {
		return grant{}, err
	}
	mutex := concurrency.NewMutex(c.session, name)
	return grant{c.session.Done(), mutex.Unlock}, mutex.Lock(ctx)
}

func (c *etcdClient) put(ctx context.Context, key string) error {
	_, err := c.Put(clientv3.WithRequireLeader(ctx), key, "x")
	return err
}

func (c *etcdClient) watch(key string, changed func()) error {
	for response := range c.Watch(clientv3.WithRequireLeader(context.Background()), key) {
		if err := response.Err(); err != nil {
			return err
		}
		changed()
	}
	return nil
}
