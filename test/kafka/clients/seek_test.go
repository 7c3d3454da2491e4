package clients

import (
	"bufio"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// seekScene has twelve slow consumers, each in a group of its own. A poll gives them five seconds of work, so a seek
// nearly always finds them between a poll and its commit.
type seekScene struct {
	t       *testing.T
	cluster *testnode.Cluster
	admin   *kadm.Client

	mu        sync.Mutex
	processed map[string][]int64 // by group, since the last seek
}

func nameGroups(library string) (groups []string) {
	for _, kind := range []string{"classic-auto", "classic-manual", "consumer-auto", "consumer-manual"} {
		groups = append(groups, library+"-"+kind)
	}
	return groups
}

func listSeekGroups() []string {
	return slices.Concat(nameGroups("java"), nameGroups("librdkafka"), nameGroups("franz"))
}

func (s *seekScene) note(group string, offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.processed[group] = append(s.processed[group], offset)
}

func (s *seekScene) listServers() string {
	var addresses []string
	for _, n := range s.cluster.Nodes {
		addresses = append(addresses, n.Addr)
	}
	return strings.Join(addresses, ",")
}

func (s *seekScene) startProgram(library string, cmd *exec.Cmd) {
	cmd.Args = slices.Concat(cmd.Args, []string{s.listServers()}, nameGroups(library))
	cmd.Stderr = s.t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			group, text, _ := strings.Cut(lines.Text(), " ")
			if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
				s.note(group, offset)
			}
		}
	}()
}

func (s *seekScene) startFranz(group string) {
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders")}
	isManual := strings.HasSuffix(group, "manual")
	if isManual {
		options = append(options, kgo.DisableAutoCommit())
	}
	if strings.Contains(group, "consumer") {
		options = append(options, kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
	}
	c, ctx := s.cluster.Client(s.t, options...), s.t.Context()
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	running.Go(func() {
		for ctx.Err() == nil {
			records := c.PollRecords(ctx, 500).Records()
			for _, r := range records {
				s.note(group, r.Offset)
				time.Sleep(10 * time.Millisecond) // This is the application's work.
			}
			if !isManual {
				continue
			}
			if err := c.CommitRecords(ctx, records...); err != nil {
				s.t.Logf("%s: %v", group, err)
			}
		}
	})
}

// seek moves all groups at once. meanwhile runs when half of the commands have ended.
func (s *seekScene) seek(offset int64, meanwhile func()) {
	groups := listSeekGroups()
	ended := make(chan struct{}, len(groups))
	for _, group := range groups {
		go func() {
			defer func() { ended <- struct{}{} }()
			out := testnode.Weir(s.t, "", "group", "seek", group, fmt.Sprint("--offset=", offset), "-y",
				"-b", s.listServers())
			if out.Code != 0 {
				s.t.Errorf("%s: %+v", group, out)
			}
		}()
	}
	for i := range groups {
		if i == len(groups)/2 {
			meanwhile()
		}
		<-ended
	}
}

// awaitReading waits until each group has processed the 1,100 records from an offset on, and has committed among or
// after them. That takes two commits, so any late one is over by then.
func (s *seekScene) awaitReading(offset int64) {
	const needed, most = 1100, 20_000
	testnode.Until(s.t, 2*time.Minute, fmt.Sprint("all groups read from ", offset), func() error {
		for _, group := range listSeekGroups() {
			s.mu.Lock()
			processed := slices.Clone(s.processed[group])
			s.mu.Unlock()
			at := slices.Index(processed, offset)
			if at < 0 || !slices.Contains(processed[at:], offset+needed) {
				return fmt.Errorf("%s has processed %v", group, summarizeRuns(processed))
			}
			if slices.Min(processed[at:]) < offset || slices.Max(processed[at:]) > offset+most {
				s.t.Fatalf("%s has left the new position again: %v", group, summarizeRuns(processed))
			}
			commits, err := s.admin.FetchOffsets(s.t.Context(), group)
			if commit, _ := commits.Lookup("orders", 0); commit.At <= offset || commit.At > offset+most {
				return fmt.Errorf("%s has committed %d: %v", group, commit.At, err)
			}
		}
		return nil
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, group := range slices.Sorted(maps.Keys(s.processed)) {
		s.t.Log(group, summarizeRuns(s.processed[group]))
	}
	clear(s.processed)
}

// summarizeRuns returns the first and the last of each run of consecutive offsets.
func summarizeRuns(offsets []int64) (runs [][2]int64) {
	for i, offset := range offsets {
		if i == 0 || offset != offsets[i-1]+1 {
			runs = append(runs, [2]int64{offset, offset})
		}
		runs[len(runs)-1][1] = offset
	}
	return runs
}

func (s *seekScene) findCoordinator() *testnode.Node {
	found := s.admin.FindGroupCoordinators(s.t.Context(), "any")["any"]
	if found.Err != nil {
		s.t.Fatal(found.Err)
	}
	return s.cluster.Node(found.NodeID)
}

func TestRunningGroupsAreMoved(t *testing.T) {
	together(t)
	java := clientlib.JavaProgram(t, javaLibrary(t, "kafka-clients", javaNow), "Seek",
		[]string{"testdata/java/Seek.java"})
	librdkafka := exec.Command(python(t, confluentKafka), "testdata/seek.py")
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3"},
	})
	cluster.Start(t)
	producer := cluster.Client(t, kgo.DefaultProduceTopic("orders"))
	s := &seekScene{t: t, cluster: cluster, admin: kadm.NewClient(producer), processed: map[string][]int64{}}
	if _, err := s.admin.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for range 200_000 {
		records = append(records, kgo.StringRecord("order"))
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	s.startProgram("java", java)
	s.startProgram("librdkafka", librdkafka)
	for _, group := range nameGroups("franz") {
		s.startFranz(group)
	}
	s.awaitReading(0)

	for i, offset := range []int64{120_000, 30_000, 160_000, 70_000} {
		coordinator := s.findCoordinator()
		s.seek(offset, func() {
			if i >= 2 {
				coordinator.Kill(t)
			}
		})
		s.awaitReading(offset)
		if !coordinator.Running() {
			coordinator.Start(t)
		}
	}
}
