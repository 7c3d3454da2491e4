package compat

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	tieredTopic    = "tiered"
	privateKeyFile = "rsm.config.encryption.key.pairs.first.private.key.file"
	publicKeyFile  = "rsm.config.encryption.key.pairs.first.public.key.file"
)

// addBucket configures a compressed and encrypted store in a directory. It has the same objects as one in S3.
func (c *cluster) addBucket(t *testing.T) {
	bucket, keys := filepath.Join(c.broker.Dir, "bucket"), filepath.Join(c.broker.Dir, "keys")
	check(t, os.Mkdir(bucket, 0o755), os.Mkdir(keys, 0o755))
	c.extraDirs = []string{bucket, keys}
	for key, value := range map[string]string{
		"weir.remote.storage.url":           "file://" + bucket,
		"rsm.config.compression.enabled":    "true",
		"rsm.config.encryption.enabled":     "true",
		"rsm.config.encryption.key.pair.id": "first",
		"rsm.config.encryption.key.pairs":   "first",
		privateKeyFile:                      filepath.Join(keys, "private.pem"),
		publicKeyFile:                       filepath.Join(keys, "public.pem"),

		"rlmm.config.remote.log.metadata.topic.num.partitions": "2",
		"remote.log.manager.task.interval.ms":                  "50",
		"log.initial.task.delay.ms":                            "0",
		"log.retention.check.interval.ms":                      "50",
	} {
		c.broker.SetProp(t, key, value)
	}
}

func writeKeyPair(t *testing.T, privatePath, publicPath string) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	check(t, err)
	check(t, os.WriteFile(privatePath, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	check(t, os.WriteFile(publicPath, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o600))
}

// writeBucket leaves plain objects of one leader epoch, and compressed and encrypted ones of the next. Both have an aborted
// and a committed transaction. Only the last segment is on the broker's disk.
func (r release) writeBucket(t *testing.T, binary string) {
	c := fixture{release: r, layout: tiered}.newCluster(t, binary)
	writeKeyPair(t, c.broker.Prop(privateKeyFile), c.broker.Prop(publicKeyFile))
	for i, transformed := range []string{"false", "true"} {
		c.broker.SetProp(t, "rsm.config.compression.enabled", transformed)
		c.broker.SetProp(t, "rsm.config.encryption.enabled", transformed)
		s := c.start(t)
		if i == 0 {
			s.createTopic(tieredTopic, 1, map[string]*string{
				"remote.storage.enable":  new("true"),
				"local.retention.bytes":  new("1"),
				"internal.segment.bytes": new(segmentBytes),
				"file.delete.delay.ms":   new("0"),
			})
		}
		client := s.newClient(kgo.TransactionalID("tiered"))
		for _, key := range []string{"aborted", "committed"} {
			check(t, client.BeginTransaction())
			s.produce(client, tieredTopic, key, filler(100))
			check(t, client.EndTransaction(t.Context(), key == "committed"))
		}
		s.offload()
		c.stop(t)
	}
	c.save(t)
}

// offload writes a record that begins a segment, and waits until all earlier ones have left the disk. It returns its offset.
func (s *session) offload() int64 {
	t := s.t
	testnode.Until(t, testnode.Patience, "the transactions have their markers", func() error {
		open, err := s.admin.ListTransactions(t.Context(), nil, []string{"PrepareAbort", "PrepareCommit"})
		if len(open) > 0 {
			return fmt.Errorf("%v", open)
		}
		return err
	})
	offset := s.produce(s.client, tieredTopic, "roll", filler(segmentFiller))
	testnode.Until(t, testnode.Patience, "the closed segments leave the disk", func() error {
		segments, err := filepath.Glob(filepath.Join(s.node.Dir, "data-*", tieredTopic+"-0", "*.log*"))
		check(t, err)
		if len(segments) != 1 || filepath.Base(segments[0]) != fmt.Sprintf("%020d.log", offset) {
			return fmt.Errorf("segments: %v", segments)
		}
		return nil
	})
	return offset
}

// resumeTiering adds an object to the release's, and reads them all.
func (r release) resumeTiering(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: tiered}.restore(t, binary).start(t)
	f := s.readTiered(s.offload())
	expectNoDamage(t, s.node.LogText(t))
	return f
}

// restoreFromBucket reads the topic in a new cluster that has only the release's bucket and keys.
func (r release) restoreFromBucket(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: tiered}.restore(t, binary)
	if r.hasFormat4() {
		c.expectLease(t)
	}
	c.reformat(t, otherClusterID)
	mustRun(t, binary, "restore", "--config", c.broker.Properties(), "--execute", "--force") // the copies look like recent uploads
	s := c.start(t)
	return s.readTiered(s.produce(s.client, tieredTopic, "new", []byte("v")))
}

func (c *cluster) reformat(t *testing.T, clusterID string) {
	for _, dir := range c.broker.LogDirs {
		check(t, os.RemoveAll(dir))
	}
	mustRun(t, c.binary, "storage", "format", "--config", c.broker.Properties(), "--cluster-id", clusterID)
}

// expectLease tries a rehearsal under the id of the bucket's owner, which only the release's lease can reveal.
func (c *cluster) expectLease(t *testing.T) {
	c.reformat(t, testnode.ClusterID)
	args := []string{"restore", "--config", c.broker.Properties(), "--rehearse", "--execute"}
	out, err := exec.CommandContext(t.Context(), c.binary, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), testnode.ClusterID+" uses this store") {
		t.Errorf("the release's lease did not stop the rehearsal: %v\n%s", err, out)
	}
}

// readTiered describes the records before the one at an offset. Unlike read, it retries while the remote segments load.
func (s *session) readTiered(end int64) (f facts) {
	t := s.t
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	consume := func(level kgo.IsolationLevel) (records []*kgo.Record) {
		client := s.newClient(kgo.ConsumeTopics(tieredTopic), kgo.FetchIsolationLevel(level))
		for len(records) == 0 || records[len(records)-1].Offset < end {
			fetches := client.PollFetches(ctx)
			check(t, fetches.Err())
			records = append(records, fetches.Records()...)
		}
		return records[:len(records)-1]
	}
	for _, r := range consume(kgo.ReadUncommitted()) {
		f.addRecord(tieredTopic, 0, r)
		found, err := s.admin.ListOffsetsAfterMilli(ctx, r.Timestamp.UnixMilli(), tieredTopic)
		check(t, err, found.Error())
		f.addf("time %d offset=%d", r.Timestamp.UnixMilli(), found[tieredTopic][0].Offset)
	}
	var committed []int64
	for _, r := range consume(kgo.ReadCommitted()) {
		committed = append(committed, r.Offset)
	}
	f.addf("topic %s id=%s end=%d committed=%v", tieredTopic, s.topic(tieredTopic).ID, end, committed)
	return f
}
