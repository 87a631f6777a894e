package holdfast

import (
	"context"
	"iter"
	"time"
)

const tenantsPerPage = 1000

// A TenantsOption is a setting for [Queue.ConfigureTenants]: a [Limit], or [ReturnDelaysTenant].
type TenantsOption interface{ applyTenants(params fields) }

type returnDelaysTenant bool

func (o returnDelaysTenant) applyTenants(params fields) { params["returnDelaysTenant"] = bool(o) }

// ReturnDelaysTenant sets whether the delay of [Item.Return] holds back all items of the tenant.
func ReturnDelaysTenant(delays bool) TenantsOption { return returnDelaysTenant(delays) }

// ConfigureTenants turns tenants on. The value of the given label names an item's tenant, and the
// tenants take turns. The options change the defaults of each tenant, and other settings are kept.
func (q *Queue[T]) ConfigureTenants(ctx context.Context, label string, options ...TenantsOption) error {
	params := fields{"label": label}
	for _, option := range options {
		option.applyTenants(params)
	}
	return q.call(ctx, "queue.configuretenants", params, nil)
}

// DisableTenants turns tenants off. It deletes their limits and pauses, and keeps their items.
func (q *Queue[T]) DisableTenants(ctx context.Context) error {
	return q.call(ctx, "queue.configuretenants", fields{"off": true}, nil)
}

// LimitTenant replaces the given limits for one tenant, and keeps the tenant's other limits.
func (q *Queue[T]) LimitTenant(ctx context.Context, tenant string, limits ...Limit) error {
	params := fields{}
	for _, limit := range limits {
		limit(params)
	}
	return q.changeTenant(ctx, tenant, params)
}

// ClearTenantLimits returns a tenant to the default limits. A paused tenant stays paused.
func (q *Queue[T]) ClearTenantLimits(ctx context.Context, tenant string) error {
	return q.changeTenant(ctx, tenant, fields{"clear": true})
}

// PauseTenant is like [Queue.Pause] for the items of one tenant.
func (q *Queue[T]) PauseTenant(ctx context.Context, tenant, reason string) error {
	return q.changeTenant(ctx, tenant, q.pause(reason))
}

// ResumeTenant allows claims again after [Queue.PauseTenant].
func (q *Queue[T]) ResumeTenant(ctx context.Context, tenant string) error {
	return q.changeTenant(ctx, tenant, fields{"paused": false})
}

func (q *Queue[T]) changeTenant(ctx context.Context, tenant string, params fields) error {
	params["tenant"] = tenant
	return q.call(ctx, "queue.limittenant", params, nil)
}

// TenantInfo describes one tenant of a queue.
type TenantInfo struct {
	Name string
	Backlog
	Limits       Limits // the limits that apply, including the defaults
	HasOwnLimits bool
	IsFull       bool // whether the tenant has reached its MaxItems
	// HeldBy is "paused", "returned", "rateLimit" or "maxClaimed" if that prevents claims now.
	HeldBy   string
	HeldFor  time.Duration // the remaining time of "returned" or "rateLimit"
	Pause    *PauseInfo    // nil unless the tenant is paused
	Outcomes TenantOutcomes
}

// TenantOutcomes counts how up to ten of a tenant's last claims ended. It is zero if the node does
// not know, for example after a restart.
type TenantOutcomes struct {
	Succeeded, Failed, Returned, Expired, Crashed int
	// Error is the start of the error of the last failed claim.
	Error string
}

// A TenantList is the result of [Queue.Tenants].
type TenantList struct {
	Tenants []TenantInfo
	Total   int     // the number of tenants, including those that are not listed
	Shared  Backlog // the items without a tenant
}

// Tenants returns up to limit tenants, the longest wait first. The limit is between 1 and 10,000.
func (q *Queue[T]) Tenants(ctx context.Context, limit int) (TenantList, error) {
	list, _, err := q.tenants(ctx, fields{"limit": limit})
	return list, err
}

// AllTenants yields the tenants in order of name. It stops after an error.
func (q *Queue[T]) AllTenants(ctx context.Context) iter.Seq2[TenantInfo, error] {
	return paged(func(last TenantInfo) ([]TenantInfo, bool, error) {
		list, more, err := q.tenants(ctx, fields{"after": last.Name, "limit": tenantsPerPage})
		return list.Tenants, more, err
	})
}

// Tenant describes one tenant, even if it has no items. It fails if the queue has no tenants.
func (q *Queue[T]) Tenant(ctx context.Context, tenant string) (TenantInfo, error) {
	list, _, err := q.tenants(ctx, fields{"tenant": tenant})
	if err != nil {
		return TenantInfo{}, err
	}
	if len(list.Tenants) == 0 {
		return TenantInfo{}, invalid("the queue %s has no tenants; call ConfigureTenants first", q.name)
	}
	return list.Tenants[0], nil
}

func (q *Queue[T]) tenants(ctx context.Context, params fields) (_ TenantList, more bool, _ error) {
	var result struct {
		Tenants []struct {
			wireBacklog
			Tenant, HeldBy string
			HeldForMs      int64
			IsFull         bool
			Limits         wireLimits
			Exception      *struct{}
			Pause          *wirePause
			Outcomes       TenantOutcomes
		}
		Shared wireBacklog
		Total  int
		More   bool
	}
	if err := q.call(ctx, "queue.tenants", params, &result); err != nil {
		return TenantList{}, false, err
	}
	list := TenantList{Total: result.Total, Shared: result.Shared.backlog()}
	for _, w := range result.Tenants {
		list.Tenants = append(list.Tenants, TenantInfo{
			Name: w.Tenant, Backlog: w.backlog(), Limits: w.Limits.limits(),
			HasOwnLimits: w.Exception != nil, IsFull: w.IsFull, HeldBy: w.HeldBy,
			HeldFor: fromMillis(w.HeldForMs), Pause: w.Pause.info(), Outcomes: w.Outcomes,
		})
	}
	return list, result.More, nil
}
