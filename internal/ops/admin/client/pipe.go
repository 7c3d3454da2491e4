package client

import (
	"errors"
	"os"
	"strconv"
	"syscall"
)

// pipeWith returns the path of a pipe from which data can be read once. It stays open until the process ends.
func pipeWith(data []byte) (string, error) {
	var ends [2]int
	if err := syscall.Pipe(ends[:]); err != nil {
		return "", os.NewSyscallError("pipe", err)
	}
	go func() {
		w := os.NewFile(uintptr(ends[1]), "pipe")
		_, err := w.Write(data)
		if err := errors.Join(err, w.Close()); err != nil {
			stderrLogger().Warn("passing on the client settings failed", "err", err)
		}
	}()
	return "/dev/fd/" + strconv.Itoa(ends[0]), nil
}
