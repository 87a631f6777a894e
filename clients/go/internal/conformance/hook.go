package main

import (
	"context"
	"maps"

	holdfast "holdfast/clients/go"
)

// A hook is the field of the same name in the connect command.
type hook struct {
	Adds  map[string]string
	Fault string
}

func (h *hook) interceptor(client string) holdfast.Interceptor {
	if h == nil {
		return nil
	}
	events := &task{name: client + "hook"}
	return func(ctx context.Context, op *holdfast.Operation, next func(context.Context) error) error {
		switch h.Fault {
		case "before":
			panic("a faulty hook")
		case "skips":
			return nil
		}
		labels := maps.Clone(op.Labels)
		maps.Copy(op.Labels, h.Adds)
		err := next(ctx)
		if h.Fault == "twice" {
			err = next(ctx)
		}
		holders := []any{}
		for _, holder := range op.Holders {
			holders = append(holders, holder.Labels)
		}
		events.tell(fields{
			"event": "observed", "kind": op.Kind, "name": op.Name, "labels": labels,
			"holders": holders, "failed": err != nil,
		})
		switch h.Fault {
		case "after":
			panic("a faulty hook")
		case "swallows":
			return nil
		}
		return err
	}
}
