package secure

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
)

type fixedImages struct {
	image   *image.Image
	current bool
}

func (f *fixedImages) Image() *image.Image       { return f.image }
func (f *fixedImages) Current(*image.Image) bool { return f.current }

func TestCredentialsOfStartingController(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	set := func(user string) records.Versioned {
		return records.Versioned{Record: &records.UserScramCredentialRecord{Name: user, Mechanism: image.ScramSHA256, Iterations: 4096}}
	}
	fsys, images := memfs.New(), &fixedImages{image: image.New()}
	store := &credentials{images: images}
	start := func() *metalog.Log {
		log, err := metalog.Open(metalog.Options{
			FS: fsys, Dir: "meta", Self: kraft.Replica{ID: 1, Dir: uuid.UUID{0: 7}}, Voters: []kraft.Voter{{Replica: kraft.Replica{ID: 1}}},
			Timeouts: kraft.Timeouts{ElectionMs: 1000, FetchMs: 2000, RetryMs: 20, MaxWaitMs: 500, MaxFetch: 1 << 20, BackoffMaxMs: 1000},
			Limits:   metalog.Limits{SegmentBytes: 1 << 20, SegmentMs: 1 << 40, RetentionBytes: -1, RetentionMs: -1, MaxBatchBytes: 1 << 20},
			Clock:    clock.NewManual(time.Unix(1_800_000_000, 0)), Rand: rng.New(1), Logger: slog.New(slog.DiscardHandler),
		})
		check(err)
		check(store.loadLocal(log))
		return log
	}
	expect := func(when string, want ...string) {
		t.Helper()
		for _, user := range []string{"formatted", "snapshot", "removed", "tail", "committed"} {
			if _, ok := store.Credential(user, image.ScramSHA256); ok != slices.Contains(want, user) {
				t.Errorf("%s: user %s exists: %t", when, user, ok)
			}
		}
	}
	check(fsys.MkdirAll("meta", 0o755))
	check(metalog.WriteBootstrap(fsys, "meta", []records.Versioned{set("formatted")}, 0))
	log := start()
	expect("first start", "formatted")

	_, err := log.Poll()
	check(err)
	epoch, early := log.Leader().Epoch, []records.Versioned{set("snapshot"), set("removed")}
	last, err := log.Append(epoch, early, true)
	check(err)
	_, err = log.Poll()
	check(err)
	check(log.WriteSnapshot(last, epoch, 0, slices.Values(early)))
	removal := &records.RemoveUserScramCredentialRecord{Name: "removed", Mechanism: image.ScramSHA256}
	_, err = log.Append(epoch, []records.Versioned{{Record: removal}, set("tail")}, true)
	check(err)
	check(log.Close())
	check(start().Close())
	expect("restart", "snapshot", "tail")

	delta := image.NewDelta(image.New())
	check(delta.Replay(set("committed")))
	images.image = delta.Apply(image.Provenance{Offset: last})
	expect("the image is behind the log", "snapshot", "tail")
	images.current = true
	expect("the image is current", "committed")
	images.current = false
	expect("the image lags again", "committed")
}
