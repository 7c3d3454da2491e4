package dirs

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

func TestLoadersFollowTheCoresUnlessTheKeyIsChanged(t *testing.T) {
	static, _, err := config.Load("test", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		set         string
		cores, dirs int
		seeks       bool
		want        int
	}{
		{"", 0, 1, false, 2},
		{"", 16, 1, false, 16},
		{"", 16, 1, true, 2},
		{"", 16, 12, false, 2},
		{"", 256, 2, false, 16},
		{"1", 16, 1, false, 1},
		{"2", 16, 1, false, 16},
		{"3", 16, 1, false, 3},
		{"64", 2, 1, true, 64},
	} {
		settings := map[string]string{}
		if c.set != "" {
			settings["num.recovery.threads.per.data.dir"] = c.set
		}
		node := &config.Node{LogDirs: make([]string, c.dirs)}
		o := Options{Cores: c.cores}.WithSettings(config.NewEffective(static, settings, nil), node)
		if got := o.countLoaders(c.seeks); got != c.want {
			t.Errorf("%+v: %d loaders", c, got)
		}
	}
}

func TestManyCoresRecoverManyLogsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const logs, cores = 40, 16
		n := newNode(t)
		n.start()
		for p := range int32(logs) {
			l, _ := n.create(tp("t", p), uuid.UUID{0: byte(1 + p%2), 15: 9}) // in both directories
			n.append(l, "a", "b", "c")
		}
		n.die()
		var waiting atomic.Int64
		o, release := n.options(), make(chan struct{})
		o.RecoveryThreads, o.Cores = defaultRecoveryThreads, cores
		o.Loaded = func(checkpoint.TopicPartition) {
			waiting.Add(1)
			<-release
		}
		s, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error)
		go func() { done <- s.Load(t.Context()) }()
		synctest.Wait()
		if got := waiting.Load(); got != cores {
			t.Errorf("%d logs were loaded at once", got)
		}
		close(release)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for p := range int32(logs) {
			if l, _ := s.Log(tp("t", p)); l == nil || l.LogEnd() != 3 {
				t.Errorf("partition %d was not recovered", p)
			}
		}
	})
}
