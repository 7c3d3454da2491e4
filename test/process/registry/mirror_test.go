package registry

import (
	"errors"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func TestMirrorWithoutSchemasIsReported(t *testing.T) {
	t.Parallel()
	source := start(t, testnode.New(t, testnode.Options{}))
	backup := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	wantID(t, source, "a", 1)
	_, err := source.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	run := func(warns bool, line string) string {
		t.Helper()
		out := testnode.Weir(t, "", append(strings.Fields(line), "-b", backup.Addr)...)
		text := strings.Join(strings.Fields(out.Stdout), " ")
		if out.Code != 0 && line != "doctor" || strings.Contains(text, "the wrong schema") != warns {
			t.Fatalf("%s: %+v", line, out)
		}
		return text
	}
	const mirror = "mirror --name dr "
	if out := run(true, mirror+"--create --topics orders,_shemas --source-bootstrap-server "+source.Addr); !strings.Contains(out, "named _shemas") {
		t.Error(out)
	}
	run(true, "doctor")
	run(true, mirror+"--failover")
	run(true, mirror+"--failover --execute")
	run(true, mirror+"--rejoin --topics orders --execute")
	run(false, mirror+"--alter --topics orders,_schemas")
	run(false, mirror+"--failover --execute")
	run(false, "doctor")
	run(false, mirror+"--rejoin --topics .*")
	run(true, mirror+"--rejoin --topics orders --execute")
	run(true, "doctor")
	run(false, mirror+"--rejoin --topics _schemas --execute --yes")
	run(false, "doctor")

	// The rejoin has emptied the topic, which the registry's memory can hide. An empty one may be deleted.
	admin := backup.Admin(t)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		if err != nil {
			return err
		}
		if ends[topic][0].Offset <= 0 {
			return errors.New("the topic is empty")
		}
		return checkSchema(t, backup, 1, "a")
	})
	if res, _ := backup.Admin(t).DeleteTopic(t.Context(), topic); !strings.Contains(res.ErrMessage, "--pause") {
		t.Fatalf("got %+v", res)
	}
	run(false, mirror+"--pause")
	_, err = backup.Admin(t).DeleteTopic(t.Context(), topic)
	must(t, err)
}

func TestMirror(t *testing.T) {
	t.Parallel()
	source := start(t, testnode.New(t, testnode.Options{}))
	backup := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	mirror := func(args ...string) {
		t.Helper()
		if out := testnode.Weir(t, "", append([]string{"mirror", "--bootstrap-server", backup.Addr, "--name", "dr"}, args...)...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	wantID(t, source, "a", 1)
	source.Restart(t) // its leader epochs are then ahead of the mirror's
	wantID(t, source, "b", 2)
	mirror("--create", "--source-bootstrap-server", source.Addr, "--topics", topic)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error { return checkSchema(t, backup, 2, "b") })
	wantReadOnly(t, backup, "mirror")
	mirror("--promote", "--execute")
	wantID(t, backup, "c", 3)
	wantSetting(t, backup, "flush.messages", "1")
}

func TestMirrorFailoverSkipsLostIDs(t *testing.T) {
	t.Parallel()
	source := start(t, testnode.New(t, testnode.Options{}))
	backup := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	mirror := func(line string) {
		t.Helper()
		if out := testnode.Weir(t, "", strings.Fields("mirror --name dr -b "+backup.Addr+line)...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	wantID(t, source, "a", 1)
	mirror(" --create --topics _schemas --source-bootstrap-server " + source.Addr)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error { return checkSchema(t, backup, 1, "a") })
	mirror(" --failover --execute")
	wantID(t, source, "lost", 2)
	id, err := register(t, backup, "b")
	must(t, err)
	wantError(t, checkSchema(t, backup, 2, ""), 40403, "")
	backup.Restart(t)
	wantID(t, backup, "c", id+1)
	mirror(" --rejoin --topics _schemas --execute --yes")
	testnode.Until(t, testnode.Patience, "the lost schema", func() error { return checkSchema(t, backup, 2, "lost") })
}
