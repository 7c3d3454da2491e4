package testnode

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Delay holds every packet between nodes for mean ± jitter in each direction, until the test ends. It routes them through
// a TUN device, because not every kernel has netem.
func (h *Hosts) Delay(t testing.TB, mean, jitter time.Duration) {
	t.Helper()
	name := fmt.Sprintf("delay%d", h.subnet)
	tun, err := openTUN(name)
	if err != nil {
		t.Fatal(err)
	}
	routes := fmt.Sprint(1000 + h.subnet)
	mustRunShell(t, `ip link set $1 up; ip route add default dev $1 table $2`, name, routes)
	for _, id := range h.nodes {
		mustRunShell(t, `ip rule add iif $1 table $2`, h.name(id), routes)
	}
	var relay sync.WaitGroup
	relay.Go(func() { relayPackets(t, tun, mean, jitter) })
	t.Cleanup(func() {
		if err := tun.Close(); err != nil {
			t.Error(err)
		}
		relay.Wait()
	})
}

func openTUN(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// relayPackets writes back what it reads, later, until tun is closed. Like netem, it lets packets overtake each other.
func relayPackets(t testing.TB, tun *os.File, mean, jitter time.Duration) {
	var pending sync.WaitGroup
	defer pending.Wait()
	report := func(err error) {
		if err != nil && !errors.Is(err, os.ErrClosed) {
			t.Error(err)
		}
	}
	buffer := make([]byte, 1<<16)
	for {
		n, err := tun.Read(buffer)
		if err != nil {
			report(err)
			return
		}
		packet := slices.Clone(buffer[:n])
		pending.Go(func() {
			<-time.After(mean - jitter + rand.N(2*jitter+1))
			_, err := tun.Write(packet)
			report(err)
		})
	}
}
