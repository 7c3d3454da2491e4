package interop

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// ill is a cluster that the doctor examines.
type ill struct {
	*testnode.Cluster
	*testing.T
}

// addr is the first living node's address.
func (x *ill) addr() string {
	for _, n := range x.Nodes {
		if n.Running() {
			return n.Addr
		}
	}
	x.Fatal("no node runs")
	return ""
}

type diagnosis struct {
	Severity, Title, Why string
	Cures                []struct{ What, Cost, Command string }
}

// ask is what the doctor says first.
func (x *ill) ask() diagnosis {
	x.Helper()
	out := testnode.Weir(x.T, "", "doctor", "--quick", "--output", "json", "--bootstrap-server", x.addr())
	var found []diagnosis
	if err := json.Unmarshal([]byte(out.Stdout), &found); err != nil {
		x.Fatalf("%v: exit code %d\n%s\n%s", err, out.Code, out.Stdout, out.Stderr)
	}
	if len(found) == 0 {
		return diagnosis{}
	}
	return found[0]
}

// TestDoctorAsQuorumIsLost asks right after each of two nodes of three has died, before the cluster has noticed.
func TestDoctorAsQuorumIsLost(t *testing.T) {
	testnode.SkipIfShort(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	x := &ill{Cluster: c, T: t}
	safeToStop := func(id string, want bool) {
		t.Helper()
		out := testnode.Weir(t, "", "safe-to-stop", id, "--output", "json", "--bootstrap-server", x.addr())
		if (out.Code == 0) != want || !strings.Contains(out.Stdout, fmt.Sprintf(`"safe": %t, "reasons": [`, want)) {
			t.Fatalf("node %s: exit code %d\n%s%s", id, out.Code, out.Stdout, out.Stderr)
		}
	}
	safeToStop("3", true)
	c.Node(3).Kill(t)
	safeToStop("2", false)
	c.Node(2).Kill(t)
	safeToStop("1", false)
	testnode.Until(t, testnode.Patience, "diagnosis", func() error {
		if found := x.ask(); found.Title != "the controllers have no leader" {
			return fmt.Errorf("the doctor says first: %+v", found)
		}
		return nil
	})
}

func TestDoctorNamesKafkaBesideARequiredSchema(t *testing.T) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{
			{System: testnode.Apache, Roles: testnode.BrokerOnly}, {}, {Roles: testnode.BrokerOnly},
		},
	})
	c.Node(2).EnableRegistry(t)
	c.Start(t)
	isNamed := func() error {
		out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", c.Node(2).Addr)
		if !strings.Contains(out.Stdout, "1 broker cannot check the schemas of t\n") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	}
	apply := func(value string) {
		file := "topics: {t: {config: {confluent.value.schema.validation: " + value + "}}}"
		if out := testnode.Weir(t, file, "apply", "-", "--yes", "--bootstrap-server", c.Node(2).Addr); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	apply("false")
	if isNamed() == nil {
		t.Error("the doctor names a topic that requires no schema")
	}
	apply("true")
	testnode.Until(t, testnode.Patience, "the finding", isNamed)
}
