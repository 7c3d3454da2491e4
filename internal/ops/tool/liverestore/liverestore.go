// Package liverestore is weir restore for a running cluster. It serves a point of a backup to a temporary mirror link.
// The link and its topics hold all progress, so a repeated command continues an interrupted one.
//
//	point.go     which point is meant
//	plan.go      the topics, the refusals and the preview
//	defaults.go  what topics inherit in the cluster
//	schemas.go   adds the schemas that the cluster lacks
//	space.go     the room on the brokers' disks
//	execute.go   the order of the steps
//	link.go      the listener and the link
//	topics.go    creates, fills and opens the topics
//	groups.go    the groups' positions
//	running.go   the groups that have members
//	settings.go  settings, protections, quotas and ACLs
//	access.go    who gains access through another name
//	holds.go     stores and reads the work for --finish
//	finish.go    --finish, and what it does for share groups
//	retention.go gives topics their retention back
package liverestore

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/mirror/survey"
	"weir/internal/addon/registry"
	"weir/internal/common/base/poll"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/hold"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

const (
	pollInterval = 100 * time.Millisecond
	// reportWait is how long one reading of the cluster waits for slow brokers.
	reportWait = 3 * time.Second
	// clusterTimeout is how long a step may fail. It covers a failover.
	clusterTimeout = 2 * time.Minute
	// readTimeout is how long a coordinator or a leader may take to describe groups or return schemas.
	readTimeout = 30 * time.Second
)

// Options are the command's flags.
type Options struct {
	Cluster           client.Options
	FS                vfs.FS
	From, StoreConfig string
	At                string
	Point             int64
	Topics, Exclude   []string
	As                string
	Listen, Advertise string
	Until             time.Time // zero for all records
	BytesPerSecond    float64
	ExcludeGroups     []string

	NoGroups, TightSpace, AllowGaps, Force, Finish, Execute, Yes bool
}

// isWhole reports whether the command is about the whole cluster.
func (o Options) isWhole() bool { return len(o.Topics) == 0 }

func (o Options) check() error {
	if o.As == "" {
		return nil
	}
	if len(o.Topics) != 1 {
		return cli.Failf("--as needs exactly one --topic")
	}
	if reason := config.InvalidTopicName(o.As); reason != "" {
		return cli.Failf("--as: %s", reason)
	}
	if config.HoldsState(o.As) || o.As == config.RegistryTopic {
		return cli.Failf("--as: the name %s is reserved", o.As)
	}
	return nil
}

// session is one run of the command.
type session struct {
	*short.Session
	o          Options
	repository *backup.Repository
	client     *client.Client
	reader     *survey.Reader
	view       *survey.View // the latest
	link       string
	address    string // of the listener, as the link has it

	history *backup.History
	until   restoreplan.Until
	past    *restoreplan.Past
	point   *backup.Point // that of past
	source  string        // see nameSource
	plan    *restoreplan.Plan
	// wantsAllSchemas is set if the flags choose the registry's topic itself.
	wantsAllSchemas bool
	// oldSchemas are the point's, if some of them are to be added to the cluster's.
	oldSchemas *registry.State
	// holds are what --finish has found.
	holds hold.Set
	// leftRunning has the running groups that were named for a copy beside the original.
	leftRunning []string
	// refused has what the cluster did not accept, and what is not worth keeping the topics from their applications.
	refused []error
}

// Run previews or carries out a restore.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	if err := o.check(); err != nil {
		return err
	}
	c, err := client.Connect(o.Cluster, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer c.Close()
	s := &session{Session: &short.Session{Env: e, Yes: o.Yes}, o: o, client: c, link: nameLink(o)}
	s.reader = admin.MirrorReader(c, reportWait)
	if o.Finish {
		err = s.finish(ctx)
	} else {
		err = s.restore(ctx)
	}
	for _, refusal := range s.refused {
		e.Errorf("Not restored: %v", refusal)
	}
	if err == nil && len(s.refused) > 0 {
		err = cli.Failf("the cluster has refused what is listed above; all else is done")
	}
	return adviseOnRights(err, s.refused...)
}

// adviseOnRights gives an error a hint if the cluster has denied a request, unless it has a hint already.
func adviseOnRights(err error, refused ...error) error {
	failure, isFailure := errors.AsType[*cli.Failure](err)
	isDenied := errors.Is(errors.Join(err, errors.Join(refused...)), kerr.ClusterAuthorizationFailed)
	if !isDenied || (isFailure && failure.Hint != "") {
		return err
	}
	return withHint(err, "a restore needs an administrator, with DESCRIBE_CONFIGS and ALTER_CONFIGS on the cluster")
}

func (s *session) readCluster(ctx context.Context) (err error) {
	s.view, err = s.reader.Read(ctx)
	if errors.Is(err, survey.ErrUnsupported) || (err == nil && len(s.view.Unable()) > 0) {
		return withHint(errors.New("this cluster has brokers of Apache Kafka, "+
			"which cannot take records at their old offsets while they run"),
			"restore a new cluster before its first start: weir restore --from URL -c server.properties")
	}
	return err
}

// await reads the cluster until it meets a condition. It fails if the cluster stays unreadable.
func (s *session) await(ctx context.Context, condition func() (bool, error)) error {
	lastRead := time.Now()
	return poll.Until(ctx, time.Second, func() (bool, error) {
		view, err := s.reader.Read(ctx)
		if err == nil {
			s.view, lastRead = view, time.Now()
			return condition()
		}
		if survey.IsFinal(err) || time.Since(lastRead) > clusterTimeout {
			return false, err
		}
		return false, nil
	})
}

// retry repeats a change on a new view while a failover or an outdated view can explain its error.
func (s *session) retry(ctx context.Context, change func() error) error {
	deadline := time.Now().Add(clusterTimeout)
	return s.await(ctx, func() (bool, error) {
		err := change()
		if err == nil || isRefusal(err) || time.Now().After(deadline) {
			return true, err
		}
		return false, nil
	})
}

// isRefusal reports whether the cluster has rejected a request, and would do so again.
func isRefusal(err error) bool {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		err = kerr.ErrorForCode(refusal.Code)
	}
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable && code.Code != kerr.InvalidUpdateVersion.Code
}

func withHint(err error, hint string) error {
	return &cli.Failure{Text: err.Error(), Hint: hint, Code: 1, Cause: err}
}

// formatFinish returns the command that gives the restored topics their retention back.
func (s *session) formatFinish() string {
	command := "weir restore " + s.o.Cluster.Flags() + " --finish --execute"
	if s.o.isWhole() {
		return command
	}
	return command + " --topic " + strings.Join(s.plan.ListHeld(), ",")
}
