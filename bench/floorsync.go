package bench

import (
	"io"
	"os"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// syncer syncs a file of the floor while appends continue, and one sync covers all requests that wait.
// It takes one byte for each appended request, and returns one for each synced request.
type syncer struct {
	appended chan int // numbers of requests
	synced   chan int
	running  errgroup.Group
}

// startSyncer returns a syncer for at most depth unacknowledged requests.
func startSyncer(f *os.File, depth int) *syncer {
	s := &syncer{appended: make(chan int, depth), synced: make(chan int, depth)}
	s.running.Go(func() error {
		defer close(s.synced)
		for requests := range s.appended {
			for range len(s.appended) {
				requests += <-s.appended
			}
			if err := unix.Fdatasync(int(f.Fd())); err != nil {
				return err
			}
			s.synced <- requests
		}
		return nil
	})
	return s
}

func (s *syncer) Write(p []byte) (int, error) {
	s.appended <- len(p)
	return len(p), nil
}

// Read needs a buffer of depth bytes.
func (s *syncer) Read([]byte) (int, error) {
	requests, ok := <-s.synced
	if !ok {
		return 0, io.EOF
	}
	return requests, nil
}

func (s *syncer) stop() error {
	close(s.appended)
	return s.running.Wait()
}
