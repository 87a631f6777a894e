//go:build unix && !aix

package holdfast

import (
	"net"
	"syscall"
)

// hasUnreadBytes reports whether the kernel holds received bytes for socket. It does not block.
func hasUnreadBytes(socket net.Conn) bool {
	n := 0
	if tcp, ok := socket.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) {
				n, _, _ = syscall.Recvfrom(int(fd), []byte{0}, syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
			})
		}
	}
	return n > 0
}
