package main

import (
	"strings"
	"testing"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/weirtest"
)

func TestProvisionKeepsTheMeaningOfReleasedValues(t *testing.T) {
	t.Parallel()
	c, err := client.Connect(client.Options{Bootstrap: weirtest.Start(t).Bootstrap(), Name: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for password, isValid := range map[string]bool{"wrapped\nbase64\n": true, "latin-\xe9": true, "\n": false} {
		var out strings.Builder
		s := &session{Env: &cli.Env{Name: "weir provision", Stdout: &out, Stderr: &out}, Client: c}
		err := provision(t.Context(), s, chartValues{admin: "admin", adminPassword: password, topics: "{}"})
		if (err == nil) != isValid {
			t.Errorf("the password %q gives %v:\n%s", password, err, &out)
		}
	}
	const first = `{"t": {"partitions": 2, "replicas": -1,
		"settings": ["retention.ms=2d", "retention.bytes=1GiB", "cleanup.policy=compact,delete"]}}`
	for _, step := range []struct {
		topics, refusal string
		partitions      int
	}{
		{first, "", 2},
		{first, "", 2},
		{`{"t": {"partitions": -1, "replicas": -1, "settings": []}, "007": {}}`, "", 2},
		{`{"t": {"settings": ["leader.replication.throttled.replicas=", "preallocate=false"]}}`, "", 2},
		{`{"t": {"partitions": 1}}`, "2 partitions", 2},
		{`{"t": {"partitions": 9, "replicas": 2}}`, "set-replicas t 2\n", 2},
		{`{"t": {"partitions": 9, "settings": ["retention.ms=1d"]}}`, "weir topic set t retention.ms=", 2},
		{`{"t": {"partitions": 9, "settings": ["retention.m=1"]}}`, "did you mean", 2},
		{`{"t": {"partitions": 3, "settings": ["retention.ms=3d"]}}`, "", 3},
		{`{"t": {"settings": ["retention.ms=2d"]}}`, "weir topic set t retention.ms=", 3},
		{`{"007": {"replicas": 2}, "t": {"partitions": 4}}`, "set-replicas 007 2\n", 4},
	} {
		var out strings.Builder
		s := &session{Env: &cli.Env{Name: "weir provision", Stdout: &out, Stderr: &out}, Client: c}
		s.Yes = true // a job refuses a loss even with consent
		err := provision(t.Context(), s, chartValues{topics: step.topics})
		if (err != nil) != (step.refusal != "") || !strings.Contains(out.String(), step.refusal) {
			t.Errorf("%s: got %v, want the refusal %q:\n%s", step.topics, err, step.refusal, &out)
		}
		got, err := admin.DescribeTopic(t.Context(), c, "t")
		if err != nil || len(got.Partitions) != step.partitions {
			t.Fatalf("%s: got %+v and %v, want %d partitions", step.topics, got, err, step.partitions)
		}
	}
}
