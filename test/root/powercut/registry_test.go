package powercut

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

// registryRig registers schemas that all differ, and remembers those that were acknowledged.
type registryRig struct {
	*rig
	clients []*sr.Client // by node
	serial  atomic.Int64

	mu    sync.Mutex
	acked map[int]sr.SubjectSchema // by id
}

func newRegistryRig(t *testing.T, nodes int) *registryRig {
	r := &registryRig{rig: newRig(t, nodes), acked: map[int]sr.SubjectSchema{}}
	for _, n := range r.cluster.Nodes {
		n.EnableRegistry(t)
		n.SetProp(t, "log.cleaner.backoff.ms", "200")
		r.clients = append(r.clients, n.Registry(t))
	}
	r.start()
	return r
}

func (r *registryRig) register(ctx context.Context, client *sr.Client) error {
	serial := r.serial.Add(1)
	s := sr.SubjectSchema{Subject: fmt.Sprint("subject", serial/10)} // the nodes compete for its versions
	s.Schema.Schema = fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"int","default":0}]}`, serial)
	id, err := client.RegisterSchema(ctx, s.Subject, s.Schema, -1, -1)
	if err != nil {
		if refusal, ok := errors.AsType[*sr.ResponseError](err); ok && refusal.StatusCode < http.StatusInternalServerError {
			r.Errorf("clients do not retry this response: %s", refusal.Raw)
		}
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if earlier, ok := r.acked[id]; ok {
		r.Errorf("id %d was given to %s and to %s", id, earlier.Schema.Schema, s.Schema.Schema)
	}
	r.acked[id] = s
	return nil
}

// startWriters registers on every node until stop is called.
func (r *registryRig) startWriters() (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	var writers sync.WaitGroup
	for _, client := range r.clients {
		writers.Go(func() {
			for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
				r.register(ctx, client) // it fails during faults, and awaitWrites shows that this ends
			}
		})
	}
	r.Cleanup(writers.Wait)
	return func() {
		cancel()
		writers.Wait()
	}
}

// awaitWrites registers on every node that runs.
func (r *registryRig) awaitWrites() {
	r.Helper()
	for i, n := range r.cluster.Nodes {
		if n.Running() {
			testnode.Until(r, timeout, fmt.Sprint("a registration on node ", n.ID), func() error {
				return r.register(r.Context(), r.clients[i])
			})
		}
	}
}

// verify needs the writers to have stopped.
func (r *registryRig) verify() {
	r.Helper()
	for i, client := range r.clients {
		all, err := client.AllSchemas(r.Context())
		r.check(err)
		subjects := map[int]string{}
		for _, s := range all {
			if _, repeated := subjects[s.ID]; repeated {
				r.Fatalf("node %d lists id %d twice", i+1, s.ID)
			}
			subjects[s.ID] = s.Subject
		}
		for id, want := range r.acked {
			got, err := client.SchemaByID(r.Context(), id)
			if err != nil || got.Schema != want.Schema.Schema || subjects[id] != want.Subject {
				r.Fatalf("node %d has id %d as %q in %q, want %+v: %v", i+1, id, got.Schema, subjects[id], want, err)
			}
		}
	}
	r.Logf("%d acknowledged ids are on every node", len(r.acked))
}

func (r *registryRig) compactOften() {
	altered, err := r.admin.AlterTopicConfigs(r.newContext(), []kadm.AlterConfig{
		{Name: "segment.ms", Value: new("300")}, {Name: "min.cleanable.dirty.ratio", Value: new("0")},
	}, "_schemas")
	r.check(err)
	r.check(altered[0].Err)
}

func TestRegistryKeepsIDs(t *testing.T) {
	r := newRegistryRig(t, 3)
	stop := r.startWriters()
	r.awaitWrites()
	for round := range 4 {
		if round == 2 { // not earlier, because rolling a segment syncs it
			r.compactOften()
		}
		leader := r.cluster.WaitRegistryLeader(t)
		leader.Kill(t)
		r.awaitWrites()
		if round%2 == 0 { // otherwise this node lags when the power returns
			leader.Start(t)
			r.cluster.WaitRegistryLeader(t)
			r.awaitWrites()
		}
		r.cutAllPower()
		r.start()
		r.awaitWrites()
	}
	stop()
	r.verify()
}

func TestRegistryNeverReusesDeletedID(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			r := newRegistryRig(t, nodes)
			r.awaitWrites()
			r.compactOften()
			highest, err := r.clients[0].RegisterSchema(t.Context(), "last", sr.Schema{Schema: `{"type":"fixed","name":"Erased","size":1}`}, -1, -1)
			r.check(err)
			for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
				_, err := r.clients[0].DeleteSubject(t.Context(), "last", how)
				r.check(err)
			}
			r.awaitCompacted("Erased")
			r.cutAllPower()
			r.start()
			r.awaitWrites()
			r.verify()
			for _, client := range r.clients {
				got, err := client.SchemaByID(t.Context(), highest)
				if refusal, ok := errors.AsType[*sr.ResponseError](err); !ok || refusal.StatusCode != http.StatusNotFound {
					t.Errorf("the deleted id %d is now %q: %v", highest, got.Schema, err)
				}
			}
		})
	}
}

// awaitCompacted rolls segments, with writes that take no id, until no replica contains the text.
func (r *registryRig) awaitCompacted(text string) {
	r.Helper()
	held := false
	testnode.Until(r, timeout, "compaction", func() error {
		for _, n := range r.cluster.Nodes {
			segments, err := filepath.Glob(filepath.Join(n.LogDirs[0], "_schemas-0", "*.log"))
			r.check(err)
			for _, path := range segments {
				data, err := os.ReadFile(path)
				if err != nil { // the cleaner has replaced it
					return err
				}
				if bytes.Contains(data, []byte(text)) {
					held = true
					filler := fmt.Sprint("filler", r.serial.Add(1))
					r.check(r.clients[0].SetCompatibility(r.Context(), sr.SetCompatibility{Level: sr.CompatFull}, filler)[0].Err)
					return fmt.Errorf("%s contains %q", path, text)
				}
			}
		}
		return nil
	})
	if !held {
		r.Fatalf("no segment contained %q", text)
	}
}
