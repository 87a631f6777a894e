package main

import (
	"context"
	"log"

	holdfast "holdfast/clients/go"
)

type holdfastClient struct{ *holdfast.Client }

// connectHoldfast creates clients until a client happens to choose the task's node.
func connectHoldfast(t task) client {
	for {
		options := holdfast.Options{Endpoints: t.Endpoints, TTL: milliseconds(t.TTLMs)}
		hf, err := holdfast.Connect(options)
		if err != nil {
			log.Fatal(err)
		}
		var status struct {
			Name string `json:"name"`
		}
		t.retry(func(ctx context.Context) error {
			return hf.Call(ctx, "cluster.status", map[string]any{}, &status)
		})
		if t.Node == "" || status.Name == t.Node {
			return holdfastClient{hf}
		}
		_ = hf.Close()
	}
}

func (c holdfastClient) working() {}

func (c holdfastClient) lock(ctx context.Context, name string) (grant, error) {
	held, err := c.Lock(name).Acquire(ctx)
	if err != nil {
		return grant{}, err
	}
	return grant{held.Context().Done(), func(context.Context) error { return held.Release() }}, nil
}

func (c holdfastClient) put(ctx context.Context, key string) error {
	_, err := c.KV.Put(ctx, key, []byte("x"))
	return err
}

func (c holdfastClient) watch(key string, changed func()) error {
	for _, err := range c.KV.Watch(context.Background(), key) {
		if err != nil {
			return err
		}
		changed()
	}
	return nil
}
