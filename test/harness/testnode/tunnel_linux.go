package testnode

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// openTunnel creates a TUN device in this process's network namespace. It lasts until the file is closed.
func openTunnel(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	if err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err == nil {
		err = unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// within calls f in a named network namespace. The sockets that f opens stay there.
func within(namespace string, f func() error) error {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer func() { _ = home.Close() }() // it is only read
	target, err := os.Open("/run/netns/" + namespace)
	if err == nil {
		err = errors.Join(unix.Setns(int(target.Fd()), unix.CLONE_NEWNET), target.Close())
	}
	if err == nil {
		err = f()
	}
	// The thread must go on: the nodes that it has started would be killed with it.
	if stuck := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); stuck != nil {
		return errors.Join(err, stuck)
	}
	runtime.UnlockOSThread()
	return err
}
