package cluster

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/software"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/test/harness/testnode"
)

func TestDoctorTellsApplicationsFromItself(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	app, err := kgo.NewClient(kgo.SeedBrokers(n.Addr), kgo.SoftwareNameAndVersion("sarama", "1.61.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	if err := app.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	c, err := client.Connect(client.Options{Bootstrap: n.Addr, Name: "doctor"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	seen, err := doctor.Collect(t.Context(), c, doctor.Options{Quick: true})
	if err != nil {
		t.Fatal(err)
	}
	if seen.Libraries[software.Sarama] == 0 || seen.Libraries[software.Weir] == 0 {
		t.Error(seen.Libraries)
	}
}
