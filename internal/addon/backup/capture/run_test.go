package capture

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
)

func TestCopiesOnlyWhatIsNew(t *testing.T) {
	runCase(t, "small partitions share a fetch, and unchanged ones are only compared", func(r *rig) {
		r.create("b", "x")
		r.afterCall(kmsg.OffsetFetch, 1, func() { r.a.write("e") })
		r.backUp("a=abcde b=x")
		r.expect("fetches", r.calls[kmsg.Fetch], 1)
		r.expect("omissions", r.last.Point.Omissions, "[]")
		r.backUp("a=abcde b=x")
		r.expect("fetches", r.calls[kmsg.Fetch], 1)
		r.expect("bytes", r.last.CopiedBytes, 0)
		r.expect("notes", r.last.Notes, "[]")
	})
	runCase(t, "a clean failover, with room for one batch in a response", func(r *rig) {
		r.o.FetchBytes = 1
		r.afterCall(kmsg.Fetch, 2, func() { r.a.epoch++ })
		r.backUp("a=abcd")
		r.expect("bytes", r.last.CopiedBytes, r.firstLog().Bytes())
	})
	for _, diverges := range []bool{false, true} {
		runCase(t, "after an interruption", func(r *rig) {
			r.o.FetchBytes = 1
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			r.afterCall(kmsg.Fetch, 4, cancel)
			r.expect("error", r.tryBackup(ctx), context.Canceled)
			want := "a=abcd"
			if diverges {
				r.create("a", "wxyz").id = r.a.id
				want = "a=wxyz"
			}
			r.backUp(want)
			r.expect("copied all", r.last.CopiedBytes == r.firstLog().Bytes(), diverges)
		})
	}
	runCase(t, "recopy", func(r *rig) {
		r.backUp("a=abcd")
		r.o.Recopy = regexp.MustCompile("a")
		r.backUp("a=abcd")
		r.expect("run", r.firstLog().Run, 2)
	})
	for _, policy := range []string{"delete", "compact"} {
		for _, tail := range []string{"", "xy", "xyz"} {
			runCase(t, "divergence", func(r *rig) {
				r.a.configs["cleanup.policy"] = policy
				r.backUp("a=abcd")
				r.a.remove(2, 4)
				r.a.end = 2
				r.a.epoch++
				r.a.write(tail)
				r.backUp("a=ab" + tail)
			})
		}
	}
}

func TestCompaction(t *testing.T) {
	for _, c := range []struct {
		name     string
		age      time.Duration
		from, to int64
		want     string
	}{
		{"the anchor is removed", time.Hour, 3, 4, "a=abcdefg"},
		{"a recent hole", time.Hour, 4, 5, "a=abcdfg"},
		{"a hole at the end", time.Hour, 6, 7, "a=abcdef"},
		{"an old copy without a new hole", 25 * time.Hour, 0, 1, "a=abcdefg"},
		{"a tombstone may be missed", 25 * time.Hour, 3, 5, "a=abcfg"},
		{"the copy has twice the size", time.Hour, 0, 5, "a=fg"},
	} {
		runCase(t, c.name, func(r *rig) {
			r.a.configs["cleanup.policy"] = "compact"
			r.backUp("a=abcd")
			clock.Sleep(r.Context(), r.o.Clock, c.age)
			r.a.epoch++
			r.a.write("efg")
			r.a.remove(c.from, c.to)
			r.backUp(c.want)
		})
	}
	for removed, want := range []string{"a=abcd", "a=bcdA"} {
		runCase(t, "only a hole moves the end", func(r *rig) {
			r.a.fetchCode = kerr.NotLeaderForPartition.Code
			r.afterCall(kmsg.Fetch, 1, func() {
				r.a.fetchCode = 0
				r.a.write("A")
				r.a.remove(0, int64(removed))
			})
			r.backUp(want)
		})
	}
}

func TestTransactions(t *testing.T) {
	runCase(t, "a commit is awaited", func(r *rig) {
		r.a.write("t")
		r.txnState = "PrepareCommit"
		r.afterCall(kmsg.DescribeProducers, 3, func() { r.a.write("T") })
		r.backUp("a=abcdtT")
	})
	for _, state := range []string{"Ongoing", "PrepareAbort", "CompleteAbort", "CompleteCommit", "Empty"} {
		runCase(t, "nothing waits for one in the state "+state, func(r *rig) {
			r.a.write("te")
			r.txnState = state
			r.backUp("a=abcdte!")
			r.expect("checks", r.calls[kmsg.DescribeProducers], 1)
			r.expect("omissions", r.last.Point.Omissions, "[]")
		})
	}
	runCase(t, "a commit without its marker is a fault", func(r *rig) {
		r.a.write("t")
		r.txnState = "PrepareCommit"
		r.backUp("a=abcdt!", "no marker")
	})
	runCase(t, "a coordinator that cannot tell is a fault", func(r *rig) {
		r.a.write("t")
		r.after = func(_ string, res kmsg.Response) {
			if res, ok := res.(*kmsg.ListTransactionsResponse); ok && r.calls[kmsg.DescribeProducers] > 1 {
				res.ErrorCode = kerr.CoordinatorLoadInProgress.Code
			}
		}
		r.backUp("a=abcdt!", "no marker")
	})
}

// afterTime changes the cluster after the first response that comes so much later.
func (r *rig) afterTime(wait time.Duration, change func()) {
	began := time.Now()
	r.after = func(string, kmsg.Response) {
		if time.Since(began) >= wait {
			r.after = nil
			change()
		}
	}
}

func TestUnlistedTransactions(t *testing.T) {
	for name, test := range map[string]func(*rig){
		"one that stays open is no fault": func(r *rig) {
			r.create(transactionsTopic, "")
			r.backUp("a=abcdt!")
			r.expect("omissions", len(r.last.Point.Omissions), 1)
		},
		"a late marker is copied, and its schemas after it": func(r *rig) {
			r.afterTime(50*time.Second, func() {
				r.a.write("Tt")
				r.create("_schemas", "s")
			})
			r.backUp("_schemas=s a=abcdtTt!")
			r.expect("omissions", r.last.Point.Omissions, "[]")
		},
		"other topics are copied before the wait": func(r *rig) {
			b := r.create("b", "xy")
			r.afterTime(10*time.Second, func() { b.start = b.end })
			r.backUp("a=abcdt! b=xy")
		},
		"too few replicas could hold up the marker": func(r *rig) {
			r.a.configs["min.insync.replicas"] = "2"
			r.backUp("a=abcdt!", "no marker")
		},
		"a moving coordinator could hold up the marker": func(r *rig) {
			state := r.create(transactionsTopic, "")
			r.afterTime(50*time.Second, func() { state.epoch++ })
			r.backUp("a=abcdt!", "no marker")
		},
	} {
		for _, isOld := range []bool{false, true} {
			runCase(t, name, func(r *rig) {
				r.isOld = isOld
				r.a.write("t")
				test(r)
			})
		}
	}
}

func TestCompactionSoonerThanExpected(t *testing.T) {
	for _, copied := range []string{"t", ""} {
		runCase(t, "an emptied marker matters if its transaction was copied", func(r *rig) {
			r.txnState = "Ongoing"
			r.a.write(copied)
			r.check(r.tryBackup(r.Context()))
			r.a.write("Te")
			marker := &r.a.batches[len(r.a.batches)-2]
			*marker = r.emptyBatch(*marker)
			r.a.remove(4, marker.BaseOffset())
			r.backUp("a=abcde")
			r.expect("copied afresh", r.firstLog().Run == 2, copied != "")
		})
	}
	runCase(t, "delete.retention.ms was lower at the previous point", func(r *rig) {
		r.a.configs["delete.retention.ms"] = "1000"
		r.backUp("a=abcd")
		clock.Sleep(r.Context(), r.o.Clock, time.Minute)
		r.a.write("Ae")
		r.a.remove(0, 1)
		r.a.remove(4, 5)
		clear(r.a.configs)
		r.backUp("a=bcde")
	})
	runCase(t, "another replica is compacted further", func(r *rig) {
		r.o.FetchBytes = 1
		r.a.write("Ae")
		r.afterCall(kmsg.Fetch, 2, func() {
			r.a.epoch++
			r.a.hasMoved = true
			r.a.remove(0, 1)
			r.a.remove(4, 5)
		})
		r.backUp("a=bcde")
		r.a.epoch++
		r.a.hasMoved = false
		r.a.write("fg")
		r.a.remove(6, 7)
		r.backUp("a=bcdeg")
		r.expect("a copy that has caught up continues", r.firstLog().Run, 1)
	})
	runCase(t, "a marker may be lost in every attempt", func(r *rig) {
		r.o.FetchBytes = 1
		r.a.configs["delete.retention.ms"] = "0"
		r.a.write("tTtT")
		r.a.remove(5, 6)
		r.backUp("a=abcdt!", "raise delete.retention.ms")
	})
}

// emptyBatch returns what compaction leaves of a producer's last batch.
func (r *rig) emptyBatch(b batch.Batch) batch.Batch {
	filter := batch.Filter{Keep: func(*batch.Record) bool { return false }, Empty: true}
	left, err := filter.Apply(batch.Entry(b), nil)
	r.check(err)
	return batch.Batch(left.Bytes)
}

func TestRollbackWithTheSameEpoch(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		runCase(t, policy, func(r *rig) {
			r.a.configs["cleanup.policy"] = policy
			r.backUp("a=abcd")
			r.a.remove(2, 4)
			r.a.end = 2
			r.a.write("xyz")
			r.backUp("a=abxyz")
			r.a.remove(4, 5)
			r.a.end = 4
			r.a.write("w")
			r.backUp("a=abxyw")
		})
	}
}

func TestIdleLogsAreComparedInTurns(t *testing.T) {
	runCase(t, "three turns", func(r *rig) {
		const count = 3*comparedPerRun - 1
		for i := range count {
			r.create(fmt.Sprint("b", i), "x")
		}
		r.check(r.tryBackup(r.Context()))
		for _, topic := range r.topics {
			topic.remove(topic.end-1, topic.end)
			topic.end--
			topic.write("y")
		}
		for turn := 1; turn <= 3; turn++ {
			r.check(r.tryBackup(r.Context()))
			renewed := 0
			for _, topic := range r.last.Point.Topics {
				if strings.HasSuffix(r.readLetters(&topic), "y") {
					renewed++
				}
			}
			r.expect("renewed logs", renewed, turn*comparedPerRun)
		}
	})
}

func TestAClockThatWentBackIsReported(t *testing.T) {
	runCase(t, "a year", func(r *rig) {
		r.backUp("a=abcd")
		w, err := r.o.Repository.Begin(r.Context(), "cluster")
		r.check(err)
		r.last.Point.Time = r.last.Point.Time.AddDate(1, 0, 0)
		r.check(w.Commit(r.Context(), r.last.Point))
		r.backUp("a=abcd")
		r.expect("notes", r.last.Notes, "[Warning: point 2 is dated later than this one, so a clock is or was wrong.]")
	})
}

func TestValuesThatABrokerCallsDefaults(t *testing.T) {
	for version, row := range []configRow{{IsDefault: true}, {Source: kmsg.ConfigSourceDefaultConfig}} {
		for value, want := range map[string]string{"604800000": "", "-1": "-1"} {
			row.Name = "retention.ms"
			row.Value = &value
			var got topic
			new(run).setTopicConfigs(&got, []configRow{row}, int16(version))
			if len(got.Configs) > 0 || got.Inherited[row.Name] != want {
				t.Errorf("version %d, value %s: set %v, inherited %v", version, value, got.Configs, got.Inherited)
			}
		}
	}
}

func TestCut(t *testing.T) {
	runCase(t, "a re-created topic does not get the old offsets", func(r *rig) {
		r.a.committed = 9
		r.backUp("a=abcd g:a@4")
		r.afterCall(kmsg.OffsetFetch, 1, func() { r.create("a", "vwxyz") })
		r.backUp("a=vwxyz")
		r.expect("dropped", r.last.Dropped, "[a]")
	})
	runCase(t, "a trim overtakes a group once", func(r *rig) {
		r.a.committed = 1
		r.afterCall(kmsg.OffsetFetch, 1, func() { r.a.committed, r.a.start = 3, 3 })
		r.backUp("a=d g:a@3")
	})
	runCase(t, "a trim overtakes a group every time", func(r *rig) {
		r.after = func(_ string, res kmsg.Response) {
			if res.Key() == kmsg.OffsetFetch.Int16() {
				r.a.write("x")
				r.a.committed, r.a.start = r.a.end, r.a.end
			}
		}
		r.backUp("a= g:a@8", "yet to read")
	})
	runCase(t, "schemas come last, although they are not selected", func(r *rig) {
		r.o.Topics = regexp.MustCompile("^(a|__.*)$")
		r.create("b", "x")
		r.create(offsetsTopic, "x")
		r.afterCall(kmsg.Fetch, 1, func() { r.create("_schemas", "s") })
		r.backUp("_schemas=s a=abcd")
		r.o.Exclude = regexp.MustCompile("_schemas")
		r.backUp("a=abcd")
	})
	runCase(t, "a topic is deleted", func(r *rig) {
		r.afterCall(kmsg.OffsetFetch, 1, func() { delete(r.topics, "a") })
		r.backUp("")
	})
}

func TestOutages(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.KafkaStorageError, kerr.TopicAuthorizationFailed} {
		runCase(t, code.Message, func(r *rig) {
			r.backUp("a=abcd")
			r.a.write("e")
			r.a.committed = 5
			r.a.fetchCode = code.Code
			r.create("b", "x")
			r.backUp("a=abcd b=x g:a@4", code.Message)
			r.a.fetchCode = 0
			r.backUp("a=abcde b=x g:a@5")
		})
	}
	runCase(t, "a coordinator stays unavailable", func(r *rig) {
		r.a.committed = 1
		r.backUp("a=abcd g:a@1")
		r.a.committed = 2
		r.after = func(_ string, res kmsg.Response) {
			if res, ok := res.(*kmsg.OffsetFetchResponse); ok {
				res.Groups[0].ErrorCode = kerr.CoordinatorLoadInProgress.Code
			}
		}
		r.backUp("a=abcd g:a@1", "Offsets of groups")
	})
	runCase(t, "configs may no longer be read", func(r *rig) {
		r.backUp("a=abcd")
		r.create("b", "x")
		r.after = func(_ string, res kmsg.Response) {
			if res, ok := res.(*kmsg.DescribeConfigsResponse); ok {
				for i := range res.Resources {
					res.Resources[i].ErrorCode = kerr.TopicAuthorizationFailed.Code
				}
			}
		}
		r.backUp("a=abcd b=x")
		topics := r.last.Point.Topics
		if topics[0].LacksConfigs || !topics[1].LacksConfigs {
			t.Errorf("only b should lack its configs: %+v", topics)
		}
	})
	runCase(t, "one broker has stale metadata", func(r *rig) {
		r.backUp("a=abcd")
		r.create("b", "x")
		r.after = func(broker string, res kmsg.Response) {
			if res, ok := res.(*kmsg.MetadataResponse); ok && broker == "b1:1" {
				res.Topics = nil
			}
		}
		r.backUp("a=abcd b=x")
	})
}

func TestPacing(t *testing.T) {
	runCase(t, "a long throttle and then a redirect", func(r *rig) {
		began := time.Now()
		r.after = func(broker string, res kmsg.Response) {
			fetched, ok := res.(*kmsg.FetchResponse)
			if ok && r.calls[kmsg.Fetch] <= 5 {
				fetched.Topics = nil
				fetched.ThrottleMillis = 60_000
			} else if ok && broker == "b1:1" {
				fetched.Topics[0].Partitions[0] = fetchRow{PreferredReadReplica: 2}
			}
		}
		r.backUp("a=abcd")
		r.expect("simulated time", time.Since(began), 5*time.Minute)
	})
	runCase(t, "the rate is shared", func(r *rig) {
		began := time.Now()
		r.create("b", "xy")
		r.o.BytesPerSecond = int64(len(r.a.batches[0]))
		r.backUp("a=abcd b=xy")
		r.expect("simulated time", time.Since(began), 6*time.Second)
	})
}

func TestStateIsNoSetting(t *testing.T) {
	for key, want := range map[string]bool{
		"retention.ms": false, "weir.min.insync.racks": false, "weir.topic.rule.name.pattern": false,
		"weir.adopted.export": true, "weir.balancing.1": true, "weir.loss.x": true, "weir.mirror.link.dr": true,
		"leader.replication.throttled.replicas": true,
	} {
		if isState(key) != want {
			t.Errorf("isState(%s) is not %v", key, want)
		}
	}
}
