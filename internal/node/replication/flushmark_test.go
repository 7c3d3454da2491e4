package replication

import (
	"strings"
	"testing"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func syncSetting(value string) *records.ConfigRecord {
	return &records.ConfigRecord{ResourceType: image.ResourceBroker, Name: "weir.sync.enable", Value: &value}
}

func TestFlushMarkFollowsTheSettings(t *testing.T) {
	e := newEnv(t)
	expect := func(when, atOnce, afterTick string) {
		t.Helper()
		for _, want := range []string{atOnce, afterTick} {
			text, err := vfs.ReadHint(e.fs, "/a/.weir-flushed")
			e.noError(vfs.IgnoreMissing(err))
			_, got, _ := strings.Cut(strings.TrimSpace(string(text)), " topics=")
			if got != want || topicset.Parse(got).Has("t") && e.get(t1, 0).Log().AwaitsFlush() {
				t.Fatalf("%s: the mark is %q, want %q with all their records synced", when, text, want)
			}
			e.Tick(e.clock.Now())
		}
	}
	e.replay(topic("t", t1), part(t1, 0, self, 0, dirA, self), topic("u", t2), part(t2, 0, self, 0, dirA, self))
	e.replay(syncSetting("false"))
	e.produce(e.get(t1, 0), "not flushed")
	expect("turned off", "", "")
	e.replay(syncSetting("true"))
	expect("turned on", "", "except:")
	e.replay(topicSetting("t", "flush.messages", "100000"), topicSetting("u", "weir.sync.enable", "none"))
	expect("other settings, and an invalid one", "except:", "except:")
	e.replay(topicSetting("t", "weir.sync.enable", "false"))
	expect("a topic opts out", "except:t", "except:t")
	e.produce(e.get(t1, 0), "not flushed")
	e.replay(topicSetting("t", "flush.messages", "1"), topicSetting("u", "weir.sync.enable", "false"))
	expect("another does so instead", "except:t,u", "except:u")
	e.replay(syncSetting("false"))
	expect("the cluster opts out", "only:t", "only:t")
	e.replay(&records.RemoveTopicRecord{TopicID: t1})
	expect("its only flushed topic is deleted", "", "")
}

func TestFlushMarkThatCannotBeNarrowedIsRemoved(t *testing.T) {
	e := newEnv(t)
	e.replay(syncSetting("true"), topic("t", t1), part(t1, 0, self, 0, dirA, self))
	e.Tick(e.clock.Now())
	_, err := e.fs.Stat("/a/.weir-flushed")
	e.noError(err)
	e.noError(e.fs.MkdirAll(vfs.StagedName("/a/.weir-flushed")+"/obstacle", 0o755))
	e.replay(topicSetting("t", "weir.sync.enable", "false"))
	if marked, err := vfs.HintExists(e.fs, "/a/.weir-flushed"); marked || err != nil {
		t.Fatalf("the mark remains: %v", err)
	}
}
