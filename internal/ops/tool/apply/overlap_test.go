package apply

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/ops/admin/manifest"
)

// slowPasswords takes a second for each password, and notes when each change began.
type slowPasswords struct {
	changer
	start time.Time
	began sync.Map
}

func (*slowPasswords) changeSchemas(context.Context, manifest.SchemaWork) error { return nil }

func (s *slowPasswords) setPassword(_ context.Context, p manifest.Password) error {
	s.began.Store(p.User.Name, time.Since(s.start))
	time.Sleep(time.Second)
	return nil
}

func TestPasswordsOverlapAndTheCallersIsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := func(names ...string) (all []manifest.Password) {
			for _, name := range names {
				all = append(all, manifest.Password{User: manifest.User{Name: name}})
			}
			return all
		}
		s := &slowPasswords{start: time.Now()}
		plan := &manifest.Plan{Rotations: list("a", "b"), Passwords: list("c", "d", "caller")}
		if err := execute(t.Context(), s, plan); err != nil {
			t.Fatal(err)
		}
		for name, seconds := range map[string]time.Duration{"a": 0, "b": 0, "c": 1, "d": 1, "caller": 2} {
			if got, _ := s.began.Load(name); got != seconds*time.Second {
				t.Errorf("the change for %s began after %v", name, got)
			}
		}
	})
}
