package doctor

import (
	"strings"
	"testing"

	"weir/internal/common/protocol/software"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func TestClientIDCannotAddLinesToTheReport(t *testing.T) {
	reportOn := func(id, member string) string {
		c := &doctor.Cluster{}
		members := []group.Member{{Client: member}, {Assigned: make([]client.Partition, 1)}}
		c.Groups = []doctor.Group{{Status: &group.Status{Listed: group.Listed{ID: id, Type: "classic", State: "Stable"}, Members: members}}}
		var out strings.Builder
		report(&cli.Env{Stdout: &out}, c, doctor.Check(c))
		return out.String()
	}
	plain, odd := reportOn("g", "app"), reportOn("g\x1b[35m", "app\n  fix   this\n")
	if want := strings.NewReplacer("group g ", `group "g\x1b[35m" `, " app", ` "app\n  fix   this\n"`).Replace(plain); odd != want || odd == plain {
		t.Errorf("got  %q\nwant %q", odd, want)
	}
}

func TestLibrariesGetANoteButNoFinding(t *testing.T) {
	for _, x := range []struct {
		name, version string
		brokers       int
		want          string
	}{
		{"apache-kafka-java", "4.4.0", 2, "settings --client java"},
		{"confluent-kafka-python", "2.16.1-rdkafka-2.16.1", 2, "settings --client confluent-kafka"},
		{"kgo", "1.22.3", 2, "settings --client franz-go"},
		{"", "", 2, "settings --client kafkajs"},
		{"apache-kafka-java", "4.4.0", 1, ""},
		{client.SoftwareName, client.SoftwareVersion, 2, ""},
	} {
		c := &doctor.Cluster{}
		c.Brokers = make([]admin.Broker, x.brokers)
		before := len(doctor.Check(c))
		c.Libraries = software.Connections{software.Identify(x.name, x.version): 1}
		var out strings.Builder
		report(&cli.Env{Stdout: &out}, c, nil)
		if strings.Contains(out.String(), "Note") {
			t.Errorf("a note that was not asked for: %s", &out)
		}
		printLibraries(&cli.Env{Stdout: &out}, doctor.AdviseLibraries(c))
		_, note, healthy := strings.Cut(out.String(), "seen from outside.\n")
		if !healthy || len(doctor.Check(c)) != before || !strings.Contains(note, x.want) || (note == "") != (x.want == "") {
			t.Errorf("%+v: %s", x, &out)
		}
	}
}

func TestConnectFlags(t *testing.T) {
	var o Options
	o.Bootstrap, o.Config = "here:9092", "my client.properties"
	if got := o.Flags(); got != "--bootstrap-server here:9092 --command-config 'my client.properties'" {
		t.Error(got)
	}
}

func TestIncompleteExaminationIsARiskInEveryFormat(t *testing.T) {
	c := &doctor.Cluster{Unread: []string{"disks: one; two"}}
	found := doctor.Check(c)
	if exitCode(found) != 1 {
		t.Fatalf("%+v", found)
	}
	for _, format := range []cli.Format{"", "json", "yaml", "table"} {
		var out strings.Builder
		if e := (&cli.Env{Stdout: &out}); format == "" {
			report(e, c, found)
		} else if err := e.Show(format, table(found, format)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "disks: one; two") {
			t.Errorf("format %q:\n%s", format, &out)
		}
	}
}

func TestPartitionShowsDamagedRecordsAndTheWaysToALeader(t *testing.T) {
	c := &doctor.Cluster{}
	damage := salvage.NewDamageReport([]salvage.DamagedSegment{{Topic: "t", Offset: 380, Leads: true}}, nil)
	c.Brokers = []admin.Broker{{ID: 1, Damage: damage}}
	var out strings.Builder
	show(&cli.Env{Stdout: &out}, c, admin.Partition{Topic: "t", Leader: -1, Replicas: []int32{1}}, []doctor.Replica{{Broker: 1}})
	for _, want := range []string{"damaged records from offset 380", "start broker 1"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &out)
		}
	}
}

func TestSummaryDoesNotCountARunningBrokerAsDead(t *testing.T) {
	c := &doctor.Cluster{}
	c.Brokers = []admin.Broker{{ID: 1, State: admin.Up}, {ID: 2, State: admin.Silent, Fetches: true}, {ID: 3}}
	var out strings.Builder
	if report(&cli.Env{Stdout: &out}, c, nil); !strings.Contains(out.String(), "1 of 3 brokers alive and 1 running but unreachable, ") {
		t.Error(&out)
	}
}
