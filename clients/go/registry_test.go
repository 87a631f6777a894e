package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

type service struct {
	Port int `json:"port"`
}

func awaitMembers(t *testing.T, members *Members[service], want string) {
	t.Helper()
	eventually(t, "the members are "+want, func() bool {
		list := ""
		for _, member := range members.List() {
			list += fmt.Sprint(member.ID, ":", member.Value.Port, " ")
		}
		return list == want
	})
}

func keyOf(ctx context.Context, c *Client, key string) (record wireRecord) {
	c.Call(ctx, "kv.get", fields{"key": key}, &record) // A missing key has no lease.
	return record
}

func TestRegistryListsInstancesUntilTheyAreClosed(t *testing.T) {
	c, ctx, name := connect(t)
	other, _, _ := connect(t)
	api := NewRegistry[service](c, name)
	members := must(api.Members(ctx))
	first, cancel := context.WithCancel(ctx)
	b := must(api.Register(first, service{1}, RegisterOptions{ID: "b"}))
	cancel()
	a := must(NewRegistry[service](other, name).Register(ctx, service{2}, RegisterOptions{ID: "a"}))
	must(c.KV.Put(ctx, name+"/unfit", []byte(`{"port":"http"}`)))
	check(b.Update(ctx, service{3}))
	awaitMembers(t, members, "b:3 a:2 ")
	members.List()[0].ID = "modified"
	awaitMembers(t, members, "b:3 a:2 ")

	b.Close()
	wantEqual(t, "the key's lease after Close", keyOf(ctx, c, name+"/b").Lease, "")
	wantError(t, b.Update(ctx, service{4}), ErrClosed)
	b.Close()
	check(other.Close())
	wantError(t, context.Cause(a.Context()), ErrClosed)
	awaitMembers(t, members, "")
	members.Close()
	wantError(t, members.Err(), ErrClosed)
}

func TestInstanceReturnsAfterADeletionAndALostLease(t *testing.T) {
	c, ctx, name := connect(t)
	me := must(NewRegistry[service](c, name).Register(ctx, service{1}, RegisterOptions{}))
	key := name + "/" + me.ID()
	for _, op := range []string{"kv.delete", "lease.revoke", "kv.delete", "lease.revoke"} {
		before, params := keyOf(ctx, c, key), fields{"key": key}
		if op == "lease.revoke" {
			params = fields{"lease": before.Lease}
		}
		check(c.Call(ctx, op, params, nil))
		eventually(t, "the key is back after "+op, func() bool {
			return keyOf(ctx, c, key).CreateRevision > before.CreateRevision
		})
	}
	check(me.Context().Err())
}

func TestConcurrentUpdatesDoNotOverwriteASuccessor(t *testing.T) {
	c, ctx, name := connect(t)
	api := NewRegistry[service](c, name)
	old := must(api.Register(ctx, service{1}, RegisterOptions{ID: "a"}))
	var updaters []<-chan error
	for range 4 {
		updaters = append(updaters, background(func() (err error) {
			for err == nil {
				err = old.Update(ctx, service{1})
			}
			return err
		}))
	}
	must(api.Register(ctx, service{2}, RegisterOptions{ID: "a"}))
	for _, updater := range updaters {
		if err := receive(t, updater); codeOf(err) != "OUTCOME_UNKNOWN" {
			wantLoss(t, err, Broken)
		}
	}
	old.Close()
	wantLoss(t, context.Cause(old.Context()), Broken)
	awaitMembers(t, must(api.Members(ctx)), "a:2 ")
}

func TestRegisterRejectsBadInputAndLeavesNoLease(t *testing.T) {
	c, ctx, name := connect(t)
	for what, test := range map[string]struct {
		name    string
		value   any
		options RegisterOptions
		code    string
	}{
		"no name":     {"", 1, RegisterOptions{}, "INVALID_PARAMETER"},
		"a short TTL": {name, 1, RegisterOptions{TTL: 5000}, "INVALID_PARAMETER"},
		"a long TTL":  {name, 1, RegisterOptions{TTL: 25 * time.Hour}, "INVALID_PARAMETER"},
		"no JSON":     {name, t.Fatal, RegisterOptions{}, "INVALID_PARAMETER"},
		"2 MB":        {name, make([]byte, 3<<19), RegisterOptions{}, "VALUE_TOO_LARGE"},
	} {
		_, err := NewRegistry[any](c, test.name).Register(ctx, test.value, test.options)
		wantEqual(t, "the code for "+what, codeOf(err), test.code)
	}
	c.locked(ctx, func() { wantEqual(t, "the number of leases", len(c.leases), 0) })
	_, err := NewRegistry[any](c, "").Members(ctx)
	wantEqual(t, "the code for a list without a name", codeOf(err), "INVALID_PARAMETER")
}
