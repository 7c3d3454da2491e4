package doctor

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/txn"
)

const week = 7 * 24 * 3600 * 1000

func part(n int32) client.Partition { return client.Partition{Topic: "t", Partition: n} }

// readerOf returns the stable group g, whose one member has all of t. It has committed the given offset of t-0, which ends at 100.
func readerOf(kind string, committed *int64) *group.Status {
	s := &group.Status{Listed: group.Listed{ID: "g", Type: kind, State: stable}, Positions: map[client.Partition]group.Position{}}
	s.Members = []group.Member{{
		ID: "m", Client: "app", Host: "/10.0.0.7", Assigned: []client.Partition{part(0), part(1), part(2)},
		Subscription: &group.Subscription{Topics: []string{"t"}},
	}}
	if committed != nil {
		s.Positions[part(0)] = group.Position{Offset: *committed, End: 100, Lag: 100 - *committed}
	}
	return s
}

// readOnce adds the group g, as a quick examination reads it.
func (c *Cluster) readOnce(committed int64) *group.Status {
	c.Groups = []Group{{Status: readerOf("classic", &committed)}}
	return c.Groups[0].Status
}

// watch adds the group g, which was the same in both readings. All records of t-0 are old.
func (c *Cluster) watch(committed int64) *group.Status {
	s := c.readOnce(committed)
	c.Groups[0].Before = s
	c.setLog(Log{Overdue: 100})
	return s
}

// skipTo makes the offsets of t-0 from the group's to the given one markers. As in an examination, only the second
// reading knows that.
func (c *Cluster) skipTo(next int64) {
	s := *c.Groups[0].Status
	at := s.Positions[part(0)]
	at.Skipped, at.Lag = next-at.Offset, at.End-next
	s.Positions = map[client.Partition]group.Position{part(0): at}
	c.Groups[0].Status = &s
}

func (c *Cluster) setLog(log Log) { c.Logs = map[client.Partition]Log{part(0): log} }

func (c *Cluster) holdAt(offset int64, age time.Duration) {
	producer := txn.Producer{ProducerID: 7, CurrentTxnStartOffset: offset, LastTimestamp: c.Now.Add(-age).UnixMilli()}
	c.updateLog(part(0), func(l *Log) { l.Open = &producer })
	c.Open = []txn.Open{{ID: "job 17", State: txn.Ongoing, ProducerID: 7, Started: c.Now.Add(-age), Timeout: time.Hour}}
}

func (c *Cluster) addInternal(name string, replicas ...int32) *Topic {
	t := Topic{Name: name, Internal: true, MinInSync: 2, Cleanup: admin.Cleanup{Compact: true}}
	for i := range int32(5) {
		t.Partitions = append(t.Partitions, Partition{Topic: name, ID: i, Leader: replicas[0], Replicas: replicas, InSync: replicas})
	}
	c.Topics = slices.Insert(c.Topics, 0, t)
	return &c.Topics[0]
}

func (c *Cluster) setBroker(key, value string, inFile bool) {
	c.Settings = map[int32]Settings{1: {config.KeyFastDetection: {Value: "true"}}}
	c.Settings[1][key] = Setting{Value: value, InFile: inFile}
}

func (c *Cluster) setTopicKey(key, value string) {
	c.TopicSettings = map[string]Settings{"t": {key: {Value: value}}}
}

// cause is a trouble, with the first finding that it must give, and words of that finding's evidence or fixes.
type cause struct {
	harm     func(c *Cluster)
	severity Severity
	title    string
	evidence string
}

var groupCauses = []cause{
	{func(c *Cluster) { c.watch(5) }, Risk, "group g makes no progress on 1 partition", "member app at /10.0.0.7 has t-0, and stayed at offset 5 of 100"},
	{func(c *Cluster) { c.watch(5); c.holdAt(2, time.Minute) }, Risk, "group g makes no progress on 1 partition", "a record that it cannot process"},
	{func(c *Cluster) { c.watch(5).Type = "streams" }, Advice, "streams group g makes no progress on 1 partition", "commit.interval.ms"},
	{func(c *Cluster) { c.watch(5); c.holdAt(5, 9*time.Minute) },
		Risk, "group g waits for an open transaction on 1 partition",
		"the transaction of job 17 is Ongoing, began 9m0s ago and has a timeout of 1h0m0s"},
	{func(c *Cluster) {
		c.watch(4)
		c.holdAt(5, time.Hour)
		c.skipTo(5)
	}, Risk, "group g waits for an open transaction on 1 partition", "forceTerminateTransaction --transactionalId='job 17'"},
	{func(c *Cluster) { c.watch(5); c.holdAt(5, time.Hour); c.Open = nil },
		Risk, "group g waits for an open transaction on 1 partition", "producer 7"},
	{func(c *Cluster) { c.holdAt(5, time.Hour) }, Advice, "the transaction of job 17 has been open for long", "began 1h0m0s ago"},
	{func(c *Cluster) { c.Hanging = []Hanging{{Partition: c.Topics[0].Partitions[0]}} }, Broken, "t-0 has a hanging transaction", "abort"},
	{func(c *Cluster) {
		c.watch(0).Positions[part(0)] = group.Position{Offset: -1, End: 100, Lag: -1, Retained: 100}
	},
		Advice, "group g has committed no offset on 1 partition", "t-0, which holds 100 records"},
	{func(c *Cluster) {
		c.readOnce(6).Positions[part(0)] = group.Position{Offset: 6, End: 200, Lag: 194}
		c.Groups[0].Before = readerOf("classic", new(int64(5)))
	}, Advice, "group g falls behind on 1 partition", "a lag of 194"},
	{func(c *Cluster) { c.readOnce(100).Members[0].Subscription.Topics = []string{"t", "ordres"} },
		Advice, "group g subscribes to 1 topic that does not exist", `"ordres"`},
	{func(c *Cluster) {
		c.watch(100).Members[0] = group.Member{Subscription: &group.Subscription{Pattern: "orders"}}
	},
		Advice, "the subscription of group g matches no topic", `the pattern "orders"`},
	{func(c *Cluster) { c.watch(100).Members[0].Assigned = []client.Partition{part(0)} }, Risk, "group g has assigned 2 partitions to no member", "t-1, t-2"},
	{func(c *Cluster) {
		c.watch(100).Members[0].Assigned = []client.Partition{part(0), part(1)}
		c.updateLog(part(2), func(l *Log) { l.Bytes = 0 })
	}, Advice, "group g has assigned 1 partition to no member", "t-2"},
	{func(c *Cluster) {
		c.watch(100).Members[0].Assigned = []client.Partition{part(0), part(1)}
		c.updateLog(part(2), func(l *Log) { l.Bytes = 70 })
	}, Risk, "group g has assigned 1 partition to no member", "t-2"},
	{func(c *Cluster) {
		s := c.watch(100)
		s.Members = append(s.Members, group.Member{ID: "n", Assigned: []client.Partition{part(1)}})
	}, Risk, "group g has assigned 1 partition to several members", "t-1"},
	{func(c *Cluster) { s := c.readOnce(100); s.Members = append(s.Members, make([]group.Member, 3)...) },
		Advice, "group g has more members than partitions", "4 members share 3 partitions"},
	{func(c *Cluster) {
		s := c.watch(100)
		s.Type, s.State, s.Members[0].Target = "consumer", "Reconciling", []client.Partition{part(0), part(1)}
	}, Advice, "group g is still rebalancing", "member app at /10.0.0.7 has not given up t-2"},
	{func(c *Cluster) { s := c.watch(100); s.Type, s.Members[0].Assigned = "share", nil }, Broken, "share group g gets no partitions", shareStateTopic},
	{func(c *Cluster) { c.Unready = []Unready{{"g", "source topics do not exist: in", "create them"}} },
		Risk, "streams group g is not ready and gets no tasks", "exist: in"},
	{func(c *Cluster) { c.Disabled = []string{"share.version"} }, Advice, "the feature share.version is off", "share consumers"},
	{func(c *Cluster) { c.setBroker(factorKeys[offsetsTopic], "5", true) },
		Advice, "no group can start, because __consumer_offsets cannot be created", "=5, and the cluster has 3 brokers"},
}

var dataCauses = []cause{
	{func(c *Cluster) { c.keepFor(time.Hour, 3*time.Hour) },
		Advice, "t keeps records much longer than its retention.ms", "weir topic set t segment.ms=900000"},
	{func(c *Cluster) { c.setWritten(9000, 500, 500) }, Advice, "the writes to t are uneven", "t-0 got 90 %"},
	{func(c *Cluster) { c.addIdleMember("t") }, Advice, "group g leaves members without partitions", "has 3"},
	{func(c *Cluster) {
		c.readOnce(5).Positions[part(0)] = group.Position{Offset: 5, End: 100, Lag: 95, Lost: 15}
	}, Advice, "group g has missed deleted records on 1 partition", "offset 5 of t-0, which now starts at 20"},
	{func(c *Cluster) { c.readOnce(500) }, Risk, "group g has an offset beyond the end on 1 partition", "offset 500 of t-0, which ends at 100"},
	{func(c *Cluster) { c.readOnce(500).Members = nil }, Advice, "group g has an offset beyond the end on 1 partition",
		"weir group delete g "},
	{func(c *Cluster) {
		c.readOnce(5)
		c.Topics[0].Cleanup = admin.Cleanup{Delete: true, RetentionMs: week, RetentionBytes: -1}
		c.setLog(Log{Expiring: 20, Oldest: c.Now.Add(-160 * time.Hour)})
	}, Risk, "retention.ms is about to overtake group g on 1 partition", "offsets 5 to 19 of t-0, which may be deleted within 24h"},
	{func(c *Cluster) {
		c.readOnce(5)
		c.Topics[0].Cleanup = admin.Cleanup{Delete: true, RetentionMs: -1, RetentionBytes: 1000}
		c.setLog(Log{Bytes: 950})
	}, Risk, "retention.bytes is about to overtake group g on 1 partition", "retention.bytes=2000"},
	{func(c *Cluster) { c.readOnce(5); c.setLog(Log{PastTombstones: math.MaxInt64, Oldest: c.Now}) }, Advice, "group g may miss deletions on 1 partition", "at offset 5"},
	{func(c *Cluster) { c.setBroker(maxRequestKey, "1000", false); c.setTopicKey(maxBatchKey, "2000") },
		Advice, "max.message.bytes is above socket.request.max.bytes: t", "at 1000 bytes in a request"},
	{func(c *Cluster) { c.Topics[0].MinInSync = 1; c.setTopicKey("min.insync.replicas", "1") },
		Advice, "topics with three replicas or more inherit min.insync.replicas=1: t", "weir cluster set min.insync.replicas=2"},
	{func(c *Cluster) { c.Topics[0].MinInSync, c.Topics[0].MinSource = 1, true }, Advice, "min.insync.replicas=1 with three replicas or more: t", "=2"},
	{func(c *Cluster) { c.setFlushing(unsyncedByItself, "__transaction_state", syncedByDefault) },
		Advice, "topics have weir.sync.enable=false: t", "weir topic set t weir.sync.enable=true"},
	{func(c *Cluster) { c.setFlushing(syncedByDefault, "__transaction_state", unsyncedByItself) },
		Advice, "records are flushed, but offsets or transactions are not: t", "flush.messages=1"},
	{func(c *Cluster) { c.setTopicKey(uncleanKey, "true") }, Advice, "topics inherit unclean.leader.election.enable=true: t", "weir cluster set"},
	{func(c *Cluster) {
		c.Brokers, c.Quorum.Voters = c.Brokers[:1], c.Quorum.Voters[:1]
		c.Topics[0].Partitions = []Partition{{Topic: "t", Leader: 1, Replicas: []int32{1}, InSync: []int32{1}}}
	}, Advice, "t has min.insync.replicas=2, but only 1 replica", "min.insync.replicas=1"},
	{func(c *Cluster) { c.setBroker("replica.lag.time.max.ms", "30000", true) },
		Advice, "a setting has turned fast failover off on 1 broker", "broker 1 has replica.lag.time.max.ms=30000"},
	{func(c *Cluster) { c.setBroker(config.KeyFastDetection, "false", true) },
		Advice, "a setting has turned fast failover off on 1 broker", config.KeyFastDetection + "=false"},
}

var nodeCauses = []cause{
	{func(c *Cluster) {
		const absent = 77
		c.Obstacles = []logend.Obstacle{{Controller: 1, Broker: 2, Cause: "wrong password"}, {Controller: 1, Broker: absent, Cause: "refused"}}
	},
		Risk, "controller 1 cannot query the brokers", "brokers [2]; at broker 2: wrong password"},
	{func(c *Cluster) {
		c.Brokers[0].Limits = []limit.Pressure{{Name: "group_bytes", Full: true, Holders: "10.0.0.7"}}
	},
		Risk, "broker 1 is at or near its limit group_bytes", "10.0.0.7"},
	{func(c *Cluster) {
		c.Brokers[0].Clock.Verdict = clockguard.Verdict{State: clockguard.Stepped, AheadMs: 7_200_000}
	},
		Risk, "broker 1 has suspended deletion by time", "2h0m0s ahead"},
	{func(c *Cluster) { c.Topics[0].Partitions[0].InSync = []int32{1} },
		Broken, "1 partition of t refuses writes", "consumers do not see"},
	{func(c *Cluster) { c.Brokers[0].Dirs[0].Free = 10 }, Broken, "the disk below /data of broker 1 is 99 % full", "takes no more records"},
	{func(c *Cluster) {
		c.Brokers[0].Truncated = salvage.NewReport([]salvage.Copy{{Topic: "t", End: 5, Committed: 1}})
	},
		Risk, "committed records were lost: broker 1 had to truncate them", "t-0 offsets 0 to 4"},
	{func(c *Cluster) {
		c.Quorum.Voters = c.Quorum.Voters[1:]
		c.setBroker("process.roles", "broker,controller", true)
	},
		Risk, "node 1 has no vote", "the voters are [2 3]"},
	{func(c *Cluster) { c.Quorum.Observers = []int32{3, 9} }, Advice, "node 9 has no vote", "not registered as a broker"},
	{func(c *Cluster) { c.addInternal(offsetsTopic, 1); c.setBroker(factorKeys[offsetsTopic], "3", false) },
		Advice, "the controller is adding replicas to __consumer_offsets", "5 partitions still have one replica"},
	{func(c *Cluster) { c.addInternal(offsetsTopic, 1); c.setBroker(factorKeys[offsetsTopic], "1", true) },
		Risk, "one replica only: __consumer_offsets", "weir move topic __consumer_offsets --replicas 3"},
}

// consequences also give a finding about their cause, which comes first.
var consequences = []cause{
	{func(c *Cluster) { c.readOnce(100); c.Topics[0].Partitions[1].Leader = -1 }, Risk, "1 group cannot read all its partitions", "no leader serves t-1, which affects group g"},
	{func(c *Cluster) { c.addInternal(offsetsTopic, 1, 2, 3).Partitions[4].InSync = []int32{1} },
		Broken, "groups cannot join or commit on 1 of 5 partitions of __consumer_offsets", "__consumer_offsets-4 lacks"},
	{func(c *Cluster) { c.addInternal("__transaction_state", 1, 2, 3).Partitions[4].Leader = -1 },
		Broken, "transactions cannot begin or end on 1 of 5 partitions of __transaction_state", "__transaction_state-4 lacks"},
	{func(c *Cluster) {
		c.watch(5)
		c.Brokers[0].Damage = salvage.NewDamageReport([]salvage.DamagedSegment{{Topic: "t", Offset: 5, Leads: true}}, nil)
	}, Risk, "group g makes no progress on 1 partition", "broker 1 has damaged records there from offset 5"},
	{func(c *Cluster) {
		c.watch(5)
		for i := range c.addInternal(offsetsTopic, 1, 2, 3).Partitions {
			c.Topics[0].Partitions[i].InSync = []int32{1}
		}
	}, Risk, "group g makes no progress on 1 partition", "its commits go to __consumer_offsets-3"},
}

func (x cause) matches(f Finding) bool {
	return f.Severity == x.severity && f.Title == x.title && strings.Contains(fmt.Sprint(f), x.evidence)
}

func (x cause) isEffectIn(f Finding) bool {
	_, effect, _ := strings.Cut(f.Why, "Also, "+x.title)
	return f.Severity >= x.severity && strings.Contains(effect, x.evidence)
}

func TestEachCauseIsNamedWithItsEvidence(t *testing.T) {
	for _, x := range slices.Concat(groupCauses, dataCauses, nodeCauses, settingCauses, tierCauses, mirrorCauses, registryCauses) {
		c := healthy()
		x.harm(c)
		if found := Check(c); len(found) != 1 || !x.matches(found[0]) {
			t.Errorf("want %s: %s, with %q; got %+v", x.severity, x.title, x.evidence, found)
		}
	}
	for _, x := range consequences {
		c := healthy()
		x.harm(c)
		if found := Check(c); slices.IndexFunc(found, x.matches) < 1 && !x.isEffectIn(found[0]) {
			t.Errorf("want %s: %s, with %q, after its cause; got %+v", x.severity, x.title, x.evidence, found)
		}
	}
}

func TestNormalStatesAreNoFinding(t *testing.T) {
	for name, prepare := range map[string]func(c *Cluster){
		"a group at the end":  func(c *Cluster) { c.watch(100) },
		"a group read once":   func(c *Cluster) { c.readOnce(5) },
		"a marker at the end": func(c *Cluster) { c.watch(99); c.skipTo(100) },
		"a new owner": func(c *Cluster) {
			c.readOnce(5).Members[0].ID = "n"
			c.Groups[0].Before = readerOf("classic", new(int64(5)))
		},
		"a young transaction":   func(c *Cluster) { c.holdAt(5, time.Minute) },
		"a rebalance read once": func(c *Cluster) { c.readOnce(5).State = "PreparingRebalance" },
		"a hidden topic": func(c *Cluster) {
			c.readOnce(100).Members[0].Subscription.Topics, c.Unauthorized = []string{"secret"}, true
		},
		"an old subscription": func(c *Cluster) { c.readOnce(500).Members[0].Assigned = []client.Partition{part(1)} },
		"Kafka's timeouts": func(c *Cluster) {
			c.Settings = map[int32]Settings{1: {"replica.lag.time.max.ms": {Value: "1000", InFile: true}}}
		},
		"the default factor":  func(c *Cluster) { c.setBroker(factorKeys[offsetsTopic], "5", false) },
		"one timeout":         func(c *Cluster) { c.addNotice(notice.GroupMemberExpired, "g", 1, 0) },
		"an old refusal":      func(c *Cluster) { c.addNotice(notice.GroupFull, "g", 9, time.Hour) },
		"a deleted topic":     func(c *Cluster) { c.addNotice(notice.BatchTooLarge, "gone", 9, 0) },
		"expiry without lag":  func(c *Cluster) { c.readOnce(100).Members = nil; c.addNotice(notice.GroupOffsetsExpiring, "g", 1, 0) },
		"expiry with members": func(c *Cluster) { c.readOnce(5); c.addNotice(notice.GroupOffsetsExpiring, "g", 1, 0) },
		"a raised limit": func(c *Cluster) {
			c.addNotice(notice.BatchTooLarge, "t", 1, 0)
			c.setTopicKey(maxBatchKey, "2000")
		},
	} {
		c := healthy()
		prepare(c)
		if found := Check(c); len(found) != 0 {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func (c *Cluster) addNotice(kind notice.Kind, subject string, count int64, age time.Duration) {
	c.addNotices(2, []notice.Notice{{
		Kind: kind, Subject: subject, Count: count, AgeMs: age.Milliseconds(),
		Details: map[string]string{"client_id": "a\nb", "setting": maxBatchKey + "=1000"},
	}})
}

// findingFor returns what the doctor makes of a kind of notice.
func findingFor(t *testing.T, kind notice.Kind) Finding {
	t.Helper()
	c, subject := healthy(), "g"
	c.readOnce(5).Members = nil
	c.Topics[0].Cleanup = admin.Cleanup{Delete: true, Compact: true, RetentionMs: week, RetentionBytes: -1}
	if kind.Scope() == notice.Topic && kind != notice.InternalTopicMissing && kind != notice.TopicMissing {
		subject = "t"
	}
	c.addNotice(kind, subject, manyErrors, time.Minute)
	found := Check(c)
	if len(found) != 1 {
		t.Fatalf("%s: %+v", kind, found)
	}
	return found[0]
}

func TestEveryNoticeIsAFindingWithItsDetails(t *testing.T) {
	for _, kind := range append(notice.Kinds(), "of_a_later_version") {
		f := findingFor(t, kind)
		if f.Severity == Broken || f.Cures[0].What == "" || !strings.Contains(f.Why, "broker 2 saw it 1m0s ago") ||
			!strings.HasSuffix(f.Why, `: client_id="a\nb" max.message.bytes=1000`) {
			t.Errorf("%s: %+v", kind, f)
		}
	}
}

func TestNoticesOfBrokersAreMerged(t *testing.T) {
	c := healthy()
	for id, age := range []int64{9000, 1000, 5000} {
		c.addNotices(int32(id+1), []notice.Notice{{Kind: notice.GroupMemberExpired, Subject: "g", Count: 1, AgeMs: age}})
	}
	found := Check(c)
	if len(found) != 1 || !strings.Contains(found[0].Why, "broker 2 saw it 1s ago, the last of 3 times") {
		t.Errorf("%+v", found)
	}
}

func TestFixOfARefusedCommitFitsItsError(t *testing.T) {
	for name, want := range map[string]string{
		"UNKNOWN_TOPIC_OR_PARTITION": "deleted", "UNKNOWN_TOPIC_ID": "deleted", "UNKNOWN_MEMBER_ID": "assign()",
	} {
		c := healthy()
		c.addNotices(1, []notice.Notice{{
			Kind: notice.GroupCommitRefused, Subject: "g", Count: repeated, Details: map[string]string{"error": name},
		}})
		found := Check(c)
		if len(found) != 1 || !strings.Contains(found[0].Cures[0].What, want) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestOneFencedMemberIsAdvice(t *testing.T) {
	for events, want := range map[int64]Severity{1: Advice, repeated: Risk} {
		c := healthy()
		c.addNotice(notice.GroupMemberFenced, "g", events, time.Minute)
		if found := Check(c); len(found) != 1 || found[0].Severity != want {
			t.Errorf("after %d events: %+v", events, found)
		}
	}
}

func TestUnreadableRemoteRecordsAreARisk(t *testing.T) {
	for _, kind := range []notice.Kind{notice.RemoteReadFailed, notice.RemoteSegmentDamaged} {
		if f := findingFor(t, kind); f.Severity != Risk {
			t.Errorf("%s: %+v", kind, f)
		}
	}
}

func TestCertificateIsARiskOnItsLastDay(t *testing.T) {
	for left, want := range map[time.Duration]Severity{-time.Hour: Risk, time.Hour: Risk, 48 * time.Hour: Advice} {
		c := healthy()
		at := c.Now.Add(left)
		details := map[string]string{expiryKey: strconv.FormatInt(at.UnixMilli(), 10)}
		c.addNotices(1, []notice.Notice{{Kind: notice.CertificateExpiring, Subject: "SSL", Count: 9, Details: details}})
		found := Check(c)
		if len(found) != 1 || found[0].Severity != want || !strings.HasSuffix(found[0].Why, fmt.Sprintf("ago: expires=%q", at.Format(time.DateTime))) {
			t.Fatalf("with %s left: %+v", left, found)
		}
		if strings.HasSuffix(found[0].Title, "SSL has expired") != (left < 0) {
			t.Errorf("with %s left: %s", left, found[0].Title)
		}
	}
}

func TestOldLossIsOnlyAdvice(t *testing.T) {
	for age, want := range map[time.Duration]Severity{time.Minute: Risk, time.Hour: Advice} {
		c := healthy()
		c.addNotice(notice.ReplicaPromoted, "t", 1, age)
		if found := Check(c); len(found) != 1 || found[0].Severity != want {
			t.Errorf("after %s: %+v", age, found)
		}
	}
}

func TestFindingsNameUsersTopicsFirst(t *testing.T) {
	c := healthy()
	kill(c, 3, false)
	for i := range c.addInternal(offsetsTopic, 1, 2, 3).Partitions {
		c.Topics[0].Partitions[i].InSync = []int32{1, 2}
	}
	if why := Check(c)[0].Why; !strings.Contains(why, "t-0, t-1, t-2, __consumer_offsets-0, and 4 more") {
		t.Error(why)
	}
}

func TestReportOfALargeClusterIsShort(t *testing.T) {
	c := healthy()
	c.Topics = nil
	for i := range 10_000 {
		name := fmt.Sprintf("t%05d", i)
		p := Partition{Topic: name, Leader: 1, Replicas: []int32{1}, InSync: []int32{1}}
		c.Topics = append(c.Topics, Topic{Name: name, MinInSync: 2, Unclean: true, Partitions: []Partition{p}})
		c.Throttles = append(c.Throttles, Throttle{"topics", name, topicThrottles[0]})
		if i%10 == 0 {
			s := readerOf("classic", nil)
			s.ID, s.Members[0].Assigned, s.Positions[p.Name()] = strconv.Itoa(i), []client.Partition{p.Name()}, group.Position{End: 9}
			c.Groups = append(c.Groups, Group{Status: s, Before: s})
			c.addNotice(notice.GroupFull, s.ID, 1, 0)
		}
	}
	found := Check(c)
	if text := fmt.Sprint(found); len(found) > 60 || len(text) > 64<<10 || !strings.Contains(text, "992 more findings like: group") {
		t.Errorf("%d findings in %d bytes", len(found), len(text))
	}
}

func TestNameWithControlCharactersGetsNoCommand(t *testing.T) {
	c := healthy()
	s := c.readOnce(500)
	s.ID, s.Members = "g\nrm -r", nil
	for _, fix := range Check(c)[0].Cures {
		if fix.Command != "" {
			t.Error(fix.Command)
		}
	}
}

func TestRefusedDecompressedRecordNamesItsLimit(t *testing.T) {
	c := healthy()
	c.addNotice(notice.BatchTooLarge, "t", 1, 0)
	n := c.Notices[notice.BatchTooLarge]["t"]
	n.Details = map[string]string{"setting": maxDecompressedKey + "=1000"}
	c.Notices[notice.BatchTooLarge]["t"] = n
	if found := Check(c); len(found) != 1 || !strings.Contains(found[0].Cures[0].What, maxDecompressedKey) {
		t.Errorf("%+v", found)
	}
	c.setTopicKey(maxDecompressedKey, "2000")
	if found := Check(c); len(found) != 0 {
		t.Errorf("after the limit was raised: %+v", found)
	}
}

func TestCertificateThatEndsFirstIsReported(t *testing.T) {
	c := healthy()
	report := func(left time.Duration, ageMs int64) []notice.Notice {
		details := map[string]string{expiryKey: strconv.FormatInt(c.Now.Add(left).UnixMilli(), 10)}
		return []notice.Notice{{Kind: notice.CertificateExpiring, Subject: "C", AgeMs: ageMs, Details: details}}
	}
	c.addNotices(1, report(48*time.Hour, 10))
	c.mergeNotices(9, true, report(time.Hour, 900))
	c.addNotices(2, report(48*time.Hour, 0))
	found := Check(c)
	if len(found) != 1 || found[0].Severity != Risk || !strings.Contains(found[0].Why, "controller 9 saw it") {
		t.Errorf("got %+v", found)
	}
}
