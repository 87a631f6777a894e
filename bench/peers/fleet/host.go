package main

import (
	"context"
	"net"
	"slices"
	"sync"
	"syscall"
)

const (
	addresses = 250
	// bindAddressNoPort is Linux's IP_BIND_ADDRESS_NO_PORT. It lets connect choose the port, so that
	// connections to different nodes can share a port.
	bindAddressNoPort = 24
)

// A host opens the connections of one client from one of many loopback addresses. With a single
// address, the kernel searches ever longer for a free port once a node has about 14,000 clients.
type host struct {
	number  int
	mu      sync.Mutex
	sockets []*net.TCPConn
}

func (h *host) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+h.number%addresses))},
		Control: func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) {
				must(0, syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1))
			})
		},
	}
	socket, err := dialer.DialContext(ctx, network, address)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.sockets = append(slices.DeleteFunc(h.sockets, isClosed), socket.(*net.TCPConn))
	}
	return socket, err
}

// isOnlyConnectedElsewhere reports whether the client has a connection, and none to address.
func (h *host) isOnlyConnectedElsewhere(address string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sockets = slices.DeleteFunc(h.sockets, isClosed)
	isThere := func(socket *net.TCPConn) bool { return socket.RemoteAddr().String() == address }
	return len(h.sockets) > 0 && !slices.ContainsFunc(h.sockets, isThere)
}

func isClosed(socket *net.TCPConn) bool {
	return must(socket.SyscallConn()).Control(func(uintptr) {}) != nil
}
