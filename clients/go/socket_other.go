//go:build !unix || aix

package holdfast

import "net"

func hasUnreadBytes(net.Conn) bool { return false }
