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

const (
	offerInterval        = 100 * time.Millisecond
	repeatLookupInterval = 2 * time.Second
	// timeForAttempts is the least time for several attempts, of which the first may reach a frozen node.
	timeForAttempts = 5 * time.Second
	// correctionLifetime covers the longest wait before a reconnect.
	correctionLifetime = 3 * time.Second
)

var errOtherCluster = errors.New("the node belongs to another cluster")

type lookupResult struct {
	addresses []string
	err       error
}

// isUnknownName is false for failures such as a timeout, which say nothing about the addresses.
func isUnknownName(err error) bool {
	var dns *net.DNSError
	return errors.As(err, &dns) && dns.IsNotFound
}

// lookUp resolves the endpoint's host, and forgets the addresses that the answer contradicts.
func (c *Client) lookUp(endpoint int, host string) lookupResult {
	found, err := c.settings.lookup(c.closed, host)
	result := lookupResult{err: err}
	for _, ip := range found {
		result.addresses = append(result.addresses, ip.String())
	}
	if err == nil || isUnknownName(err) {
		c.locked(c.closed, func() { c.link.known[endpoint] = result.addresses })
	}
	return result
}

// resolve returns the current addresses of host, or its earlier addresses if the lookup fails or is
// late while a lease is in danger.
func (a *attempt) resolve(ctx context.Context, host string) ([]string, error) {
	c := a.s.c
	if corrected := a.correctedAddresses(); len(corrected) > 0 {
		return corrected, nil
	}
	// A late lookup continues, because the next attempt needs its answer if the node has moved.
	results := make(chan lookupResult, 1)
	go func() { results <- c.lookUp(a.endpoint, host) }()
	// A working resolver should win, because its result is current.
	patience := time.Second
	c.locked(a.ctx, func() { patience = clamp(c.leaseTimeLeft()/10, offerInterval, time.Second) })
	offer := time.NewTimer(patience)
	defer offer.Stop()
	for {
		select {
		case result := <-results:
			if result.err != nil {
				if earlier := a.earlierAddresses(host); len(earlier) > 0 {
					return earlier, nil
				}
			}
			return result.addresses, result.err
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-offer.C:
			if earlier := a.earlierAddresses(host); len(earlier) > 0 {
				return earlier, nil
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
func (a *attempt) earlierAddresses(host string) (usable []string) {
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
		if len(usable) > 0 {
			a.unconfirmedHost = host
		}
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

// confirmAddress repeats the lookup until DNS answers, and closes cn if host has lost the address.
func (c *Client) confirmAddress(cn *conn, host, address string) {
	for {
		result := c.lookUp(cn.endpoint, host)
		if result.err == nil || isUnknownName(result.err) {
			if !slices.Contains(result.addresses, address) {
				c.locked(c.closed, func() { c.link.correctedAt[cn.endpoint] = time.Now() })
				c.lost(cn, errors.New("the name no longer resolves to this address"))
			}
			return
		}
		select {
		case <-cn.dropped:
			return
		case <-c.closed.Done():
			return
		case <-time.After(repeatLookupInterval):
		}
	}
}
