package holdfast

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

// This file lets a lease outlast a failure of DNS, by dialling a name's earlier addresses. Operators
// move clients to another cluster by changing a name, so such a connection lasts only until a lookup
// contradicts it.
//
// Resolvers also report some outages as a missing name, for example if a search domain does not
// answer. A missing name therefore counts as a failed lookup, except where the next owner of the
// address could read the client's token.

const (
	offerInterval        = 100 * time.Millisecond
	repeatLookupInterval = 2 * time.Second
	// timeForAttempts is the least time for several attempts, of which the first may reach a frozen node.
	timeForAttempts = 5 * time.Second
	// correctionLifetime covers the longest wait before a reconnect.
	correctionLifetime = 3 * time.Second
)

var (
	errOtherCluster    = errors.New("the node belongs to another cluster")
	errOutdatedAddress = errors.New("the name no longer resolves to this address")
)

type lookupResult struct {
	addresses []string
	err       error
	isAnswer  bool // false for a failure that says nothing about the name's addresses
}

func isUnknownName(err error) bool {
	var dns *net.DNSError
	return errors.As(err, &dns) && dns.IsNotFound
}

// lookUp resolves the endpoint's host, and forgets the addresses that the answer contradicts.
func (a *attempt) lookUp(host string) lookupResult {
	c := a.s.c
	found, err := c.settings.lookup(c.closed, host)
	result := lookupResult{err: err, isAnswer: err == nil || a.exposesToken && isUnknownName(err)}
	for _, ip := range found {
		result.addresses = append(result.addresses, ip.String())
	}
	if result.isAnswer {
		c.locked(c.closed, func() { c.link.known[a.endpoint] = result.addresses })
	}
	return result
}

// resolve returns the current addresses of host, or its earlier addresses if the lookup fails or is
// late while a lease is in danger. With earlier addresses, replaced delivers that lookup's result.
func (a *attempt) resolve(ctx context.Context, host string) (_ []string, replaced <-chan lookupResult, _ error) {
	c := a.s.c
	if corrected := a.correctedAddresses(); len(corrected) > 0 {
		return corrected, nil, nil
	}
	// A late lookup continues, because the next attempt needs its answer if the node has moved.
	results := make(chan lookupResult, 1)
	go func() { results <- a.lookUp(host) }()
	// A working resolver should win, because its result is current.
	patience := time.Second
	c.locked(a.ctx, func() { patience = clamp(c.leaseTimeLeft()/10, offerInterval, time.Second) })
	offer := time.NewTimer(patience)
	defer offer.Stop()
	for {
		select {
		case result := <-results:
			if result.err != nil {
				if earlier := a.earlierAddresses(); len(earlier) > 0 {
					results <- result
					return earlier, results, nil
				}
			}
			return result.addresses, nil, result.err
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-offer.C:
			if earlier := a.earlierAddresses(); len(earlier) > 0 {
				return earlier, results, nil
			}
			offer.Reset(offerInterval)
		}
	}
}

// correctedAddresses returns the answer that has just closed a connection. With another lookup, a
// slow resolver with rotating addresses would close every connection.
func (a *attempt) correctedAddresses() (addresses []string) {
	c := a.s.c
	c.locked(a.ctx, func() {
		if time.Since(c.link.correctedAt[a.endpoint]) < correctionLifetime {
			addresses = slices.Clone(c.link.known[a.endpoint])
		}
	})
	return addresses
}

// earlierAddresses returns nothing unless waiting any longer would endanger a lease.
func (a *attempt) earlierAddresses() (usable []string) {
	c := a.s.c
	c.locked(a.ctx, func() {
		ttl := never
		for _, l := range c.leases {
			ttl = min(ttl, l.ttl)
		}
		if c.leaseTimeLeft() >= max(c.policy.stretch(timeForAttempts), ttl/3) {
			return
		}
		usable = slices.DeleteFunc(slices.Clone(c.link.known[a.endpoint]), func(address string) bool {
			return c.link.suspects[address]
		})
	})
	return usable
}

// checkEarlierAddress returns the attempt's failure, if any. An earlier address may have passed to
// another server, so it can only lead back to the last cluster, and its rejection is not permanent.
func (a *attempt) checkEarlierAddress(cn *conn, err error) error {
	c := a.s.c
	if err == nil && cn.welcome.ClusterID != c.link.cluster {
		err = errOtherCluster
	}
	var rejected *refusal
	if err != errOtherCluster && !errors.As(err, &rejected) {
		return err
	}
	c.link.suspects[a.address] = true
	return errors.New("the name was not resolved, and its earlier address failed: " + err.Error())
}

// confirmAddress repeats the lookup until DNS answers. If host has lost the earlier address, it stops
// the attempt or closes its connection. It runs from the dial on, because a silent address would
// otherwise delay the new addresses by the attempt's time limit.
func (a *attempt) confirmAddress(host string, first <-chan lookupResult) {
	c := a.s.c
	var result lookupResult
	select {
	case result = <-first:
	case <-c.closed.Done():
		return
	}
	for !result.isAnswer {
		isOpen := false
		if sleep(c.closed, repeatLookupInterval) {
			c.locked(c.closed, func() { isOpen = a.isPending() || a.isInUse() })
		}
		if !isOpen {
			return
		}
		result = a.lookUp(host)
	}
	c.locked(c.closed, func() {
		switch {
		case slices.Contains(result.addresses, a.address):
		case a.isPending():
			c.link.correctedAt[a.endpoint] = time.Now()
			a.s.fail(a, errOutdatedAddress)
		case a.isInUse():
			c.link.correctedAt[a.endpoint] = time.Now()
			c.reconnect(errOutdatedAddress.Error())
		}
	})
}
