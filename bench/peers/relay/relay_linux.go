// This program is the network between the hosts of bench/silent-faults. It needs only TUN devices,
// because many kernels of virtual machines lack netem.
//
// Each argument N is the last byte of a host's IPv4 address, and gets the device hostN. The program
// prints a line when the devices exist. Each line of input, "FROM TO LOSS DELAY_MS", then sets the
// share of lost packets and the delay for one direction.
package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const (
	mtu         = 1500
	headerBytes = 20 // An IPv4 header ends with the destination address.
	queueLength = 4096
)

type quality struct {
	loss  float64
	delay time.Duration
}

type packet struct {
	bytes   []byte
	arrival time.Time
}

// A link carries the packets from one host to another, in order.
type link struct {
	quality atomic.Pointer[quality]
	queue   chan packet
}

func newLink(destination *os.File) *link {
	l := &link{queue: make(chan packet, queueLength)}
	l.quality.Store(&quality{})
	go func() {
		for p := range l.queue {
			time.Sleep(time.Until(p.arrival))
			// A device that is not up yet loses the packet.
			_, _ = destination.Write(p.bytes)
		}
	}()
	return l
}

func (l *link) send(bytes []byte) {
	if q := l.quality.Load(); rand.Float64() >= q.loss {
		l.queue <- packet{bytes, time.Now().Add(q.delay)}
	}
}

func openDevice(name string) *os.File {
	fd, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK, 0)
	if err != nil {
		log.Fatalf("cannot open /dev/net/tun: %v", err)
	}
	// This is the kernel's struct ifreq.
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	_, _, errno := syscall.Syscall(
		syscall.SYS_IOCTL, uintptr(fd), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		log.Fatalf("cannot create %s: %v", name, errno)
	}
	return os.NewFile(uintptr(fd), name)
}

func forward(source *os.File, links map[byte]*link) {
	for {
		bytes := make([]byte, mtu)
		length, err := source.Read(bytes)
		if err != nil {
			log.Fatal(err)
		}
		isIPv4 := length >= headerBytes && bytes[0]>>4 == 4
		if l := links[bytes[headerBytes-1]]; isIPv4 && l != nil {
			l.send(bytes[:length])
		}
	}
}

func main() {
	devices := map[byte]*os.File{}
	for _, argument := range os.Args[1:] {
		host, err := strconv.ParseUint(argument, 10, 8)
		if err != nil {
			log.Fatal(err)
		}
		devices[byte(host)] = openDevice("host" + argument)
	}
	links := map[byte]map[byte]*link{}
	for from, source := range devices {
		links[from] = map[byte]*link{}
		for to, destination := range devices {
			links[from][to] = newLink(destination)
		}
		go forward(source, links[from])
	}
	fmt.Println("ready")
	for {
		var from, to byte
		var loss float64
		var delayMs int
		if _, err := fmt.Scanln(&from, &to, &loss, &delayMs); err != nil {
			log.Fatal(err)
		}
		links[from][to].quality.Store(&quality{loss, time.Duration(delayMs) * time.Millisecond})
	}
}
