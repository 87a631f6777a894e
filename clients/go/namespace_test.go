package holdfast

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestThePathSelectsTheNamespace(t *testing.T) {
	longest := strings.Repeat("x", 127)
	for endpoints, want := range map[string]string{
		"a,b/": "", "a/ns/ns/V1/v1x/...": "ns/V1/v1x/...", "a/ns/" + longest: longest,
		"A/ns/Team/b_1.x-y, wss://[::1]:1/ns/Team/b_1.x-y": "Team/b_1.x-y",
	} {
		c := newClient(t, Options{Endpoints: []string{endpoints}})
		wantEqual(t, "the namespace of "+endpoints, c.Namespace(), want)
	}
}

func TestAnInvalidPathIsRejectedWithItsCause(t *testing.T) {
	for cause, cases := range map[string][]string{
		"must select a namespace": {"a/x", "a/NS/x", "a//", "a/%6Es/x"},
		"must not be empty":       {"a/ns//x", "a/ns/x//y", "a/ns/x/", "a/ns/"},
		`must not be "`:           {"a/ns/x/.", "a/ns/x/../y", "a/ns/v1"},
		"may contain only":        {"a/ns/%41", "a/ns/é", "a/ns/x y", "a/ns/x\n/y", "a/ns/x://y"},
		"query or a fragment":     {"a?", "a#/ns/x", "http://a/#", "a/ns/x?y", "a/ns/x#"},
		"at most 127":             {"a/ns/" + strings.Repeat("x", 128)},
		"the same path":           {"a/ns/x,b", "a,a/ns/x", "a/ns/x,b/ns/X"},
	} {
		for _, endpoints := range cases {
			_, err := newSettings(Options{Endpoints: []string{endpoints}})
			if err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("the error for %q is %v, want it to contain %q", endpoints, err, cause)
			}
		}
	}
}

func TestAPreferredEndpointMayOmitThePathButNotChangeIt(t *testing.T) {
	s := must(newSettings(Options{
		Endpoints: []string{"a/ns/X,b/ns/X,c/ns/X"}, PreferredEndpoints: []string{"B,c/ns/X,c"},
	}))
	if !slices.Equal(s.preferred, []int{1, 2}) {
		t.Errorf("the preferred endpoints are %v, want [1 2]", s.preferred)
	}
	for _, endpoint := range []string{"a/ns/X", "a"} {
		_, err := newSettings(Options{Endpoints: []string{endpoint}, PreferredEndpoints: []string{"a/ns/x"}})
		if err == nil || !strings.Contains(err.Error(), `"http://a:2379/ns/x" is not`) {
			t.Errorf("the error beside %s is %v", endpoint, err)
		}
	}
}

func TestTwoNamespacesShareNoNamesAndAreClearedSeparately(t *testing.T) {
	_, ctx, name := connect(t)
	inside := func(namespace string) *Client {
		return newClient(t, Options{Endpoints: []string{cluster.Endpoints[0] + "/ns/" + name + namespace}})
	}
	next := func(c *Client) int64 { return must(c.Sequence("n").Next(ctx)) }
	one, other := inside("/Ci"), inside("/ci")
	must(one.Lock("a").Acquire(ctx))
	held := must(other.Lock("a").Acquire(ctx, Wait(0)))
	wantEqual(t, "the numbers", [3]int64{next(one), next(one), next(other)}, [3]int64{1, 2, 1})

	if _, err := one.ClearNamespace(ctx, ClearOptions{}); !errors.Is(err, ErrNamespaceInUse) {
		t.Errorf("the error is %v, want ErrNamespaceInUse", err)
	}
	deleted := must(one.ClearNamespace(ctx, ClearOptions{Force: true}))
	wantEqual(t, "the deleted locks and sequences", [2]int{deleted.Locks, deleted.Sequences}, [2]int{1, 1})
	wantEqual(t, "the numbers after clearing", [2]int64{next(one), next(other)}, [2]int64{1, 2})
	check(held.Release())
}

func TestAStepFromAnotherNamespaceIsRejected(t *testing.T) {
	orders := newClient(t, Options{Endpoints: []string{"a/ns/orders"}})
	mail := newClient(t, Options{Endpoints: []string{"a/ns/mail"}})
	for _, step := range []Step{NewQueue[int](mail, "q").PushStep(1), mail.Sequence("s").NextStep()} {
		must(mail.encodeSteps([]Step{step}))
		_, err := orders.encodeSteps([]Step{step})
		if err == nil || !strings.Contains(err.Error(), "another namespace") {
			t.Errorf("the error for a %s step is %v", step.kind, err)
		}
	}
}
