package holdfast

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// dialOrder returns the home, the other preferred endpoints, the rest, and finally the endpoint of
// the most recent connection. Homes are spread evenly, so a fleet that dials them first also fills
// a node that has restarted.
func (c *Client) dialOrder() []int {
	order := rand.Perm(len(c.settings.Endpoints))
	putFirst(order, c.settings.prefers)
	putFirst(order, func(endpoint int) bool { return endpoint == c.link.home })
	putFirst(order, func(endpoint int) bool { return endpoint != c.link.last })
	return order
}

// addresses lists the addresses of each resolved endpoint, least recently dialled first.
type addresses map[int][]string

func (a addresses) countOf(endpoint int) int { return max(len(a[endpoint]), 1) }

// choose returns the address to dial. resolved is not empty, and busy have pending attempts.
func (a addresses) choose(endpoint int, resolved, busy []string) string {
	// New addresses are shuffled, so that a fleet spreads out, but the resolver's family stays first.
	all := slices.Compact(slices.Sorted(slices.Values(resolved)))
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	isIPv6 := strings.Contains(resolved[0], ":")
	putFirst(all, func(address string) bool { return strings.Contains(address, ":") == isIPv6 })
	slices.SortStableFunc(all, func(x, y string) int {
		return slices.Index(a[endpoint], x) - slices.Index(a[endpoint], y)
	})
	i := max(slices.IndexFunc(all, func(address string) bool { return !slices.Contains(busy, address) }), 0)
	chosen := all[i]
	a[endpoint] = append(slices.Delete(all, i, i+1), chosen)
	return chosen
}

// putFirst moves the wanted elements to the front, and otherwise keeps the order.
func putFirst[T any](list []T, wanted func(T) bool) {
	rest := slices.DeleteFunc(slices.Clone(list), wanted)
	first := slices.DeleteFunc(list, func(element T) bool { return !wanted(element) })
	copy(list[len(first):], rest)
}
