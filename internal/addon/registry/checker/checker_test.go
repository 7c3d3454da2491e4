package checker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/require"
	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/measure/traffic"
)

// slowRegistry has not loaded anything, and has its state only for CatchUp.
type slowRegistry struct {
	state *registry.State // nil: CatchUp hangs

	mu    sync.Mutex
	asked map[time.Time]bool
}

func (*slowRegistry) Known() *registry.State { return nil }

func (r *slowRegistry) CatchUp(ctx context.Context) (*registry.State, error) {
	r.mu.Lock()
	r.asked[time.Now()] = true
	r.mu.Unlock()
	if r.state == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return r.state, nil
}

func stateOf(t *testing.T, format schema.Type, texts ...string) *registry.State {
	var records []registry.Record
	for i, text := range texts {
		records = append(records, registry.Record{
			Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"t-value","version":%d,"magic":1}`, i+1),
			Value: fmt.Appendf(nil, `{"subject":"t-value","version":%d,"id":%[1]d,"schemaType":%q,"schema":%q}`,
				i+1, format, text),
		})
	}
	s, skipped := new(registry.State).Apply(records)
	if len(skipped) > 0 {
		t.Fatal(skipped)
	}
	return s
}

type fixture struct {
	*Checker
	registry *slowRegistry
	follows  atomic.Int32
	offences chan traffic.Offence
}

func start(t *testing.T, state *registry.State) *fixture {
	f := &fixture{
		registry: &slowRegistry{state: state, asked: map[time.Time]bool{}},
		offences: make(chan traffic.Offence, 2*maxSuspects),
	}
	f.Checker = New(Options{
		Registry: f.registry, Follow: func(context.Context) { f.follows.Add(1) },
		Count: func(o traffic.Offence) { f.offences <- o }, Clock: clock.System{},
		Logger: slog.New(slog.DiscardHandler),
	})
	go f.Run(t.Context())
	return f
}

// store passes a batch with one record for each id through a trial, at offset 100.
func (f *fixture) store(ids ...byte) {
	in := f.Begin("t", config.Requirement{Value: config.TopicName, Trial: true})
	for i, id := range ids {
		in.Inspect(int32(i), nil, []byte{0, 0, 0, 0, id}, nil)
	}
	in.Count(traffic.Offence{Offset: 100})
}

func TestNewRule(t *testing.T) {
	got := NewRule("t", config.Requirement{
		Key: config.RecordName, Value: config.TopicRecordName, Context: "east", Full: true,
	})
	want := require.Rule{
		Topic: "t", Key: require.RecordName, Value: require.TopicRecordName, Context: ".east", Full: true,
	}
	if got != want {
		t.Errorf("got %+v", got)
	}
}

func TestFloodSharesConfirmations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, new(registry.State))
		end := time.Now().Add(time.Second)
		var clients sync.WaitGroup
		for i := range 100 {
			clients.Go(func() {
				for time.Now().Before(end) {
					time.Sleep(time.Duration(i+1) * 100 * time.Microsecond)
					began := time.Now()
					if _, err := f.Confirm(t.Context()); err != nil || time.Since(began) > confirmInterval {
						t.Errorf("got %v after %v", err, time.Since(began))
					}
				}
			})
		}
		clients.Wait()
		if rounds := len(f.registry.asked); rounds > int(time.Second/confirmInterval)+2 {
			t.Errorf("%d rounds in a second", rounds)
		}
	})
}

func TestTrialBlamesNoNewSchema(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, stateOf(t, schema.Avro, `"int"`))
		if synctest.Wait(); f.follows.Load() != 0 {
			t.Error("the registry is read although no topic needs it")
		}
		f.store(1, 1)
		f.store(1, 7, 7)
		o := <-f.offences
		if o.Records != 2 || o.Offset != 101 || o.Unchecked != 0 {
			t.Errorf("got %+v", o)
		}
		if synctest.Wait(); f.follows.Load() != 1 {
			t.Error("the registry is not read")
		}
	})
}

func TestTrialWaitsForNoRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began := start(t, nil), time.Now()
		f.store(1)
		synctest.Wait()
		for range maxSuspects + 1 {
			f.store(1)
		}
		if len(f.offences) != 1 || time.Since(began) > 0 {
			t.Errorf("%d batches were abandoned after %v", len(f.offences), time.Since(began))
		}
		for range maxSuspects + 2 {
			if o := <-f.offences; o.Records != 0 || o.Unchecked != 1 {
				t.Fatalf("got %+v", o)
			}
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	var texts []string
	for i := range 20 {
		texts = append(texts, fmt.Sprintf(`{"type":"int","doc":"%d%s"}`, i, strings.Repeat(" ", schema.MaxBytes/2)))
	}
	state, c := stateOf(t, schema.Avro, texts...), newCache(slog.New(slog.DiscardHandler))
	for v := range state.WithPrefix(registry.Subject{}) {
		parsed := c.load(state, v)
		if parsed.Validate == nil || c.load(state, v) != parsed || c.bytes > maxCachedBytes {
			t.Fatalf("version %d: got %+v, and %d bytes", v.Number, parsed, c.bytes)
		}
	}
	if len(c.entries) != maxCachedBytes/(schema.MaxBytes/2)-1 {
		t.Errorf("%d entries are left", len(c.entries))
	}
}

func TestOnlyJSONWithinItsLimitNeedsMemory(t *testing.T) {
	load := func(format schema.Type) *require.Schema {
		state := stateOf(t, format, `{"type":"string"}`)
		version := state.VersionWithID(registry.Subject{Name: "t-value"}, 1)
		return newCache(slog.New(slog.DiscardHandler)).load(state, version)
	}
	if load(schema.Avro).MemoryFor != nil {
		t.Error("Avro asks for memory")
	}
	parsed := load(schema.JSON)
	for size, want := range map[int]error{maxJSON: nil, maxJSON + 1: schema.ErrLimit} {
		data := []byte(`"` + strings.Repeat("x", size-2) + `"`)
		err, memory := parsed.Validate(schema.Payload{Data: data}), parsed.MemoryFor(data)
		if !errors.Is(err, want) || (memory > size) != (want == nil) {
			t.Errorf("%d bytes: got %v, and %d bytes of memory", size, err, memory)
		}
	}
}

func TestRulesThatDisguiseThePayload(t *testing.T) {
	for _, c := range []struct {
		format    schema.Type
		rules     string
		isChecked bool
	}{
		{schema.Avro, `{"encodingRules":[{"name":"r","kind":"TRANSFORM","type":"ENCRYPT_PAYLOAD"}]}`, false},
		{schema.JSON, `{"encodingRules":[{"name":"r","type":"ZIP"}]}`, false},
		{schema.JSON, `{"domainRules":[{"name":"r","kind":"TRANSFORM","type":"ENCRYPT"}]}`, false},
		{schema.Avro, `{"domainRules":[{"name":"r","kind":"TRANSFORM","type":"ENCRYPT"}]}`, true},
		{schema.Avro, `{"encodingRules":[{"name":"r","type":"ENCRYPT_PAYLOAD","disabled":true}]}`, true},
		{schema.Avro, `{"encodingRules":[{"name":"r","kind":"CONDITION","type":"CEL"}]}`, true},
		{schema.JSON, `{"domainRules":[{"name":"r","kind":"TRANSFORM","type":"CEL_FIELD"}]}`, true},
	} {
		v := &registry.Version{Definition: registry.Definition{
			Type: c.format, Text: `{"type":"boolean"}`, RuleSet: []byte(c.rules),
		}}
		parsed := newCache(slog.New(slog.DiscardHandler)).load(new(registry.State), v)
		if (parsed.Validate != nil) != c.isChecked {
			t.Errorf("%s with %s: the bytes are checked: %t", c.format, c.rules, !c.isChecked)
		}
	}
}
