package backup

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/vfs/errfs"
)

// intercepted is a bucket whose requests fail where a function returns an error.
type intercepted struct {
	store.Creator
	fail       func(method, key string) error
	onCreate   func(key string, data []byte) error
	gets, puts atomic.Int64
}

func (r *rig) intercept() *intercepted {
	s := &intercepted{Creator: r.o.Store, fail: func(string, string) error { return nil }}
	s.onCreate = func(key string, _ []byte) error { return s.fail("create", key) }
	r.o.Store = s
	return s
}

// failWith fails the requests whose method and key begin with a text, such as "get logs/".
func (s *intercepted) failWith(err error, prefix string) {
	s.fail = func(method, key string) error {
		if strings.HasPrefix(method+" "+key, prefix) {
			return err
		}
		return nil
	}
}

func (s *intercepted) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	s.gets.Add(1)
	if err := s.fail("get", key); err != nil {
		return nil, err
	}
	return s.Creator.Get(ctx, key, offset, length, buf)
}

func (s *intercepted) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	s.puts.Add(1)
	if err := s.fail("put", key); err != nil {
		return 0, err
	}
	return s.Creator.Put(ctx, key, body)
}

func (s *intercepted) Create(ctx context.Context, key string, data []byte) error {
	if err := s.onCreate(key, data); err != nil {
		return err
	}
	return s.Creator.Create(ctx, key, data)
}

func (s *intercepted) Delete(ctx context.Context, key string) error {
	if err := s.fail("delete", key); err != nil {
		return err
	}
	return s.Creator.Delete(ctx, key)
}

// List fails after its visits, so that a repetition sees objects twice.
func (s *intercepted) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	if err := s.Creator.List(ctx, prefix, visit); err != nil {
		return err
	}
	return s.fail("list", prefix)
}

func runPatiently(t *testing.T, name string, test func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.o.Patience = DefaultPatience
			test(r)
		})
	})
}

func TestEveryRequestOutlastsAnOutage(t *testing.T) {
	for _, cause := range []error{store.ErrUnreachable, store.ErrInternal, errors.New("status 409")} {
		for _, method := range []string{"get", "create", "list", "delete", "put"} {
			runPatiently(t, method, func(r *rig) {
				r.commit("orders", ".")
				end := time.Now().Add(time.Minute)
				r.intercept().fail = func(m, _ string) error {
					if m == method && time.Now().Before(end) {
						return cause
					}
					return nil
				}
				reports := 0
				r.o.OnRetry = func(error) { reports++ }
				r.ok(r.WithLock(r.Context(), "me", nil, func(context.Context) error { return nil }))
				r.grow(".")
				r.checkExpiry(r.grow("."), false, "[2 3] []")
				if findings := r.verifyAll(); len(findings) > 0 || reports != 2 {
					r.Errorf("got the findings %v and %d reports", findings, reports)
				}
			})
		}
	}
}

func TestLastingFailureBelongsToItsObject(t *testing.T) {
	for name, spoil := range map[string]func(r *rig, key string){
		"archived": func(r *rig, key string) { r.intercept().failWith(store.ErrArchived, "get "+key) },
		"bad sector": func(r *rig, key string) {
			rule := errfs.Rule{Op: errfs.Read, Path: "/b/" + key, Err: syscall.EIO}
			r.o.Store = store.NewDirectory(errfs.Wrap(r.fs, rule), "/b")
		},
	} {
		runPatiently(t, name, func(r *rig) {
			topic := &r.commit("orders", ".", "..", ".").Topics[0]
			spoil(r, chunkKey(topic, topic.Logs[0], 1))
			if got, _ := r.read(topic, 0); got != ".__." {
				r.Errorf("the log is %q", got)
			}
			if got := r.verifyAll(); len(got) != 1 || !got[0].Unreadable {
				r.Errorf("the findings are %v", got)
			}
			if l, err := r.begin().Trim(r.Context(), topic, topic.Logs[0], 1); err != nil || l.Run != 2 {
				r.Errorf("got %+v and %v, want a new series", l, err)
			}
		})
	}
}

func TestNoGapOnDoubt(t *testing.T) {
	for name, spoil := range map[string]func(r *rig, key string){
		"everything fails":  func(r *rig, _ string) { r.intercept().failWith(store.ErrInternal, "") },
		"all chunks fail":   func(r *rig, _ string) { r.intercept().failWith(store.ErrInternal, "get logs/") },
		"a download breaks": func(r *rig, key string) { r.intercept().failWith(store.ErrUnreachable, "get "+key) },
		"access is denied":  func(r *rig, key string) { r.intercept().failWith(store.ErrDenied, "get "+key) },
		"the point has expired": func(r *rig, _ string) {
			r.commit("orders", ".")
			r.checkExpiry(r.commit("orders", "."), false, "[2 3] []")
		},
		"an empty mount point": func(r *rig, _ string) {
			r.ok(errors.Join(r.fs.RemoveAll("/b/logs"), r.fs.RemoveAll("/b/points")))
		},
	} {
		runPatiently(t, name, func(r *rig) {
			r.commit("orders", ".", ".")
			topic := &r.begin().Previous.Topics[0]
			spoil(r, chunkKey(topic, topic.Logs[0], 0))
			piece, err := r.NewReader(topic, topic.Logs[0]).Next(r.Context(), new(Buffer))
			if err == nil || AsDamage(err) != nil {
				r.Errorf("got the gap %+v and the error %v", piece.Gap, err)
			}
		})
	}
	runPatiently(t, "one object fails briefly", func(r *rig) {
		topic := &r.commit("orders", ".", ".").Topics[0]
		rule := errfs.Rule{Op: errfs.Read, Path: "0000000000.chunk", Err: syscall.EIO, Count: 7}
		r.o.Store = store.NewDirectory(errfs.Wrap(r.fs, rule), "/b")
		if got, _ := r.read(topic, 0); got != ".." {
			r.Errorf("the log is %q", got)
		}
	})
}

func TestLeaseIsWrittenOnlyWhenNeeded(t *testing.T) {
	runPatiently(t, "an undisputed hour", func(r *rig) {
		s := r.intercept()
		r.ok(r.WithLock(r.Context(), "me", nil, func(ctx context.Context) error {
			time.Sleep(time.Hour)
			return ctx.Err()
		}))
		if s.puts.Load() != 2 {
			r.Errorf("the lease was written %d times", s.puts.Load())
		}
	})
	runPatiently(t, "a full bucket", func(r *rig) {
		s := r.intercept()
		s.failWith(store.ErrFull, "put")
		if err := r.WithLock(r.Context(), "me", nil, nil); !errors.Is(err, ErrLeaseRefused) || s.puts.Load() != 1 {
			r.Errorf("got %v after %d attempts", err, s.puts.Load())
		}
	})
}

func TestUnreadableLeaseIsNotFree(t *testing.T) {
	r := newRig(t)
	s := r.intercept()
	s.failWith(store.ErrArchived, "get "+lockKey)
	err := r.WithLock(t.Context(), "me", nil, func(context.Context) error { return nil })
	if !errors.Is(err, ErrMayBeLocked) || s.puts.Load() > 0 {
		t.Errorf("got %v after %d writes", err, s.puts.Load())
	}
}
