package holdfast

import (
	"syscall"
	"time"
	"unsafe"
)

// suspensionTimer returns a function that reports how long the machine has been suspended since
// this call, or nil if the kernel does not provide CLOCK_BOOTTIME.
func suspensionTimer() func() time.Duration {
	// The clocks are read in such an order that a delay between two readings can only increase
	// the result.
	boot, ok := bootTime()
	if !ok {
		return nil
	}
	start := time.Now()
	return func() time.Duration {
		awake := time.Since(start)
		now, _ := bootTime()
		return now - boot - awake
	}
}

func bootTime() (time.Duration, bool) {
	const clockBoottime = 7
	var t syscall.Timespec
	_, _, errno := syscall.RawSyscall(
		syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano()), errno == 0
}
