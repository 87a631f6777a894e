package main

import (
	"context"
	"errors"

	holdfast "holdfast/clients/go"
)

// executeDiscovery runs the commands of live maps and registries.
func (t *task) executeDiscovery(
	ctx context.Context, hf *holdfast.Client, c *command, of *task,
) (err error) {
	registry := holdfast.NewRegistry[any](hf, c.Service)
	switch c.Do {
	case "live":
		return t.reportMap(ctx, hf, c.Prefix)
	case "members":
		return t.reportMembers(ctx, registry)
	case "register":
		options := holdfast.RegisterOptions{ID: c.ID, TTL: duration(c.TTLMs)}
		if t.registration, err = registry.Register(ctx, c.Value, options); err != nil {
			return err
		}
		registered := t.registration.Context()
		context.AfterFunc(registered, func() {
			if errors.Is(context.Cause(registered), holdfast.ErrLost) {
				t.tell(fields{"event": "replaced"})
			}
		})
	case "update":
		<-of.done
		return of.registration.Update(ctx, c.Value)
	case "unregister":
		<-of.done
		of.registration.Close()
	}
	return nil
}

func (t *task) reportMap(ctx context.Context, hf *holdfast.Client, prefix string) error {
	live, err := hf.KV.Live(ctx, prefix)
	if err != nil {
		return err
	}
	defer live.Close()
	for records, err := range live.Observe(ctx) {
		if err != nil {
			return err
		}
		contents := fields{}
		for name, record := range records {
			contents[name] = string(record.Value)
		}
		t.tell(fields{"event": "map", "contents": contents})
	}
	return nil
}

func (t *task) reportMembers(ctx context.Context, registry *holdfast.Registry[any]) error {
	members, err := registry.Members(ctx)
	if err != nil {
		return err
	}
	defer members.Close()
	for found, err := range members.Observe(ctx) {
		if err != nil {
			return err
		}
		list := [][]any{}
		for _, member := range found {
			list = append(list, []any{member.ID, member.Value})
		}
		t.tell(fields{"event": "members", "list": list})
	}
	return nil
}
