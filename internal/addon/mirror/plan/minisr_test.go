package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestNewMirrorIsAsDurableAsItsSource(t *testing.T) {
	for _, c := range []struct {
		source         string // + marks an override
		sourceReplicas int
		local          string
		replicas       int16
		brokers        int
		want           string
	}{
		{"+min.insync.replicas=3", 3, "02", 3, 5, "3"},
		{"min.insync.replicas=3", 5, "", 5, 5, "3"},
		{"min.insync.replicas=2", 3, "1", 3, 5, "2"},
		{"min.insync.replicas=2", 3, "1", -1, 5, "2"},
		{"+min.insync.replicas=2", 2, "02", 2, 5, "2"},
		{"min.insync.replicas=2", 3, "02", 3, 5, ""},
		{"+min.insync.replicas=1", 3, "02", 3, 5, ""},
		{"+min.insync.replicas=2", 3, "3", 4, 5, ""},
		{"+min.insync.replicas=3", 5, "1", 3, 5, "2"},
		{"+min.insync.replicas=2", 3, "1", 2, 5, ""},
		{"min.insync.replicas=2", 1, "1", -1, 5, ""},
		{"+min.insync.replicas=2", 3, "01", -1, 2, ""},
		{"+min.insync.replicas=3", 3, "01", -1, 2, ""},
		{"+min.insync.replicas=2", 2, "01", -1, 1, ""},
		{"+min.insync.replicas=4", 4, "1", 3, 3, "2"},
		{"retention.ms=1", 3, "1", 3, 5, ""},
	} {
		partition := kmsg.MetadataResponseTopicPartition{Replicas: make([]int32, c.sourceReplicas)}
		topic := &kmsg.MetadataResponseTopic{Partitions: []kmsg.MetadataResponseTopicPartition{partition}}
		got := ""
		for _, e := range MinISR(c.local, c.replicas, c.brokers, topic, entries(4, c.source), 4) {
			got = *e.Value
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
