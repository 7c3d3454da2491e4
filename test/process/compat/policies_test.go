package compat

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

var topicRules = []string{
	"weir.topic.rule.name.pattern=[a-z.]+",
	"weir.topic.rule.min.partitions=2",
	"weir.topic.rule.max.partitions=3",
	"weir.topic.rule.min.replicas=1",
	"weir.topic.rule.max.replicas=3",
	"weir.topic.rule.min.insync.replicas=1",
	"weir.topic.rule.max.insync.replicas=2",
	"weir.topic.rule.min.retention.ms=1000",
	"weir.topic.rule.max.retention.ms=" + centuryMs,
}

// writePolicies leaves a protected topic, a protected prefix, a topic whose protection was lifted, and every rule.
func (r release) writePolicies(t *testing.T, binary string) {
	c := fixture{release: r, layout: policies}.newCluster(t, binary)
	s := c.start(t)
	s.runTool("topic create orders")
	s.runTool("topic create lifted")
	s.runTool("topic protect orders lifted")
	s.runTool("topic protect --prefix billing.")
	s.runTool("topic unprotect lifted")
	s.runTool("cluster set --yes", topicRules...)
	c.stop(t)
	c.save(t)
}

func (r release) enforcePolicies(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: policies}.restore(t, binary).start(t)
	f := s.topicState()
	for _, tc := range []struct {
		topic       string
		partitions  int32
		retentionMs string
		want        error
	}{
		{"billing.new", 2, centuryMs, nil},
		{"Capital", 2, centuryMs, kerr.PolicyViolation},
		{"narrow", 1, centuryMs, kerr.PolicyViolation},
		{"wide", 4, centuryMs, kerr.PolicyViolation},
		{"brief", 2, "999", kerr.PolicyViolation},
		{"endless", 2, "-1", kerr.PolicyViolation},
	} {
		configs := map[string]*string{"retention.ms": &tc.retentionMs}
		_, err := s.admin.CreateTopic(t.Context(), tc.partitions, 1, configs, tc.topic)
		if !errors.Is(err, tc.want) {
			t.Errorf("creating %s: got %v, want %v", tc.topic, err, tc.want)
		}
	}
	s.expectDeletion("lifted", nil)
	s.expectDeletion("orders", kerr.PolicyViolation)
	s.expectDeletion("billing.new", kerr.PolicyViolation)

	s.runTool("topic unprotect orders")
	s.runTool("topic unprotect --prefix billing.")
	s.expectDeletion("orders", nil)
	s.expectDeletion("billing.new", nil)
	return f
}

func (s *session) expectDeletion(topic string, want error) {
	s.t.Helper()
	_, err := s.admin.DeleteTopic(s.t.Context(), topic)
	if !errors.Is(err, want) {
		s.t.Errorf("deleting %s: got %v, want %v", topic, err, want)
	}
}
