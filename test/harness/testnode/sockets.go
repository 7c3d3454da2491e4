package testnode

import (
	endian "encoding/binary" // the package has a variable named binary
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

var errSocketClosed = errors.New("the socket is closed")

// The sizes of inet_diag_req_v2 and inet_diag_msg, and the place of the inode in the latter (sock_diag(7)).
const (
	diagRequestLen  = 56
	diagResponseLen = 72
	diagInodeAt     = 68
)

// findInode asks the kernel for the socket of an IPv4 connection. Reading /proc/net/tcp instead takes so long on a busy machine
// that nodes time out and connect again, which makes it slower still.
func findInode(from, to *net.TCPAddr) (uint32, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, fmt.Errorf("sock_diag: %w", err)
	}
	defer unix.Close(fd)
	native := endian.NativeEndian
	message := make([]byte, unix.NLMSG_HDRLEN+diagRequestLen)
	native.PutUint32(message, uint32(len(message)))
	native.PutUint16(message[4:], unix.SOCK_DIAG_BY_FAMILY)
	native.PutUint16(message[6:], unix.NLM_F_REQUEST)
	request := message[unix.NLMSG_HDRLEN:]
	request[0], request[1] = unix.AF_INET, unix.IPPROTO_TCP
	endian.BigEndian.PutUint16(request[8:], uint16(from.Port))
	endian.BigEndian.PutUint16(request[10:], uint16(to.Port))
	copy(request[12:], from.IP.To4())
	copy(request[28:], to.IP.To4())
	native.PutUint64(request[48:], ^uint64(0)) // any cookie
	if _, err := unix.Write(fd, message); err != nil {
		return 0, fmt.Errorf("sock_diag: %w", err)
	}
	message = make([]byte, 1024)
	if _, err := unix.Read(fd, message); err != nil {
		return 0, fmt.Errorf("sock_diag: %w", err)
	}
	response := message[unix.NLMSG_HDRLEN:][:diagResponseLen]
	if native.Uint16(message[4:]) == unix.NLMSG_ERROR {
		if errno := unix.Errno(-native.Uint32(response)); errno != unix.ENOENT {
			return 0, fmt.Errorf("sock_diag: %w", errno)
		}
		return 0, errSocketClosed
	}
	if inode := native.Uint32(response[diagInodeAt:]); inode != 0 {
		return inode, nil
	}
	return 0, errSocketClosed
}

// holdsSocket reports whether a process has the socket open. One that has ended has not.
func holdsSocket(pid int, inode uint32) bool {
	dir, err := os.Open(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return false
	}
	defer func() { _ = dir.Close() }() // it is only read
	names, _ := dir.Readdirnames(0)    // fails if the process ends meanwhile
	want, target := fmt.Sprintf("socket:[%d]", inode), make([]byte, 32)
	for _, name := range names {
		if n, err := unix.Readlinkat(int(dir.Fd()), name, target); err == nil && string(target[:n]) == want {
			return true
		}
	}
	return false
}
