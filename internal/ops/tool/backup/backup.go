// Package backup is weir backup, with its commands list and verify.
package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/capture"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/source/connect"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
)

// retryDelay is the longest wait after a failed run, so that a daily backup does not lose a day.
const retryDelay = time.Minute

const diagnosisTimeout = 10 * time.Second

// Options are the flags of weir backup.
type Options struct {
	Cluster   client.Options
	Place     backupcli.Place
	FS        vfs.FS
	Every     time.Duration    // 0: run once
	Retention backup.Retention // without Keep, nothing is deleted

	Topics, Exclude, Recopy Patterns
	BytesPerSecond          int64
	MetadataDir             string
	MetricsListener         string
	// FileMode has the permissions that new files get besides those of their owner.
	FileMode fs.FileMode
}

type session struct {
	*cli.Env
	o          Options
	source     source.Options
	repository *backup.Repository
	metrics    *metrics
	// warnings were printed for the last point, and are not repeated.
	warnings []string
}

// Run writes one point, or one at each interval until ctx ends.
func Run(ctx context.Context, e *cli.Env, o Options) (err error) {
	s := &session{Env: e, o: o, metrics: &metrics{interval: o.Every, newest: time.Now()}}
	if s.source, err = prepareSource(e, o.Cluster); err != nil {
		return err
	}
	if o.MetadataDir != "" {
		if _, err := readClusterID(o.FS, o.MetadataDir); err != nil {
			return err
		}
	}
	o.Place.Create = true
	files := &privateFS{FS: o.FS, mode: o.FileMode | 0o600}
	if s.repository, err = backupcli.Open(ctx, e, files, o.Place); err != nil {
		return err
	}
	if o.MetricsListener != "" {
		server, err := s.serveMetrics(ctx)
		if err != nil {
			return err
		}
		defer server.Close() //nolint:errcheck // the command is ending
	}
	host, _ := os.Hostname() // only for messages
	holder := fmt.Sprintf("process %d on %s (%s)", os.Getpid(), host, rand.Text()[:8])
	onWait := func(other string) {
		e.Errorf("Waiting up to %v to see whether %s still writes to this backup.", backup.LeaseTerm, other)
	}
	err = s.repository.WithLock(ctx, holder, onWait, func(ctx context.Context) error {
		if o.Every == 0 {
			return s.runOnce(ctx)
		}
		return repeat(ctx, e, o.Every, s.runOnce)
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, backup.ErrLeaseRefused) {
		c := source.New(s.source)
		defer c.Close()
		// Another writer may be about to name its chunks in a point.
		s.expireAfterFailure(ctx, c, cleanup{needsSpace: !errors.Is(err, backup.ErrMayBeLocked), withoutLease: true})
	}
	if errors.Is(err, store.ErrDenied) && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w\nhint: run this as the backup's owner, or change the owner with chown -R", err)
	}
	return err
}

func prepareSource(e *cli.Env, cluster client.Options) (source.Options, error) {
	c, err := client.Connect(cluster) // checks the settings as every command does, without a connection
	if err != nil {
		return source.Options{}, err
	}
	defer c.Close()
	properties := map[string]string{"client.id": e.ClientID()}
	maps.Copy(properties, c.Props)
	dial, err := connect.NewDialer(properties, connect.Options{
		OwnIdentity: true, JavaProperties: client.Host().Properties, Clock: clock.System{},
		Logger: slog.New(slog.NewTextHandler(e.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	})
	timeout := c.Props.Duration("request.timeout.ms", 20*time.Second)
	return source.Options{Bootstrap: c.Seeds(), Dial: dial, Timeout: timeout, Clock: clock.System{}}, err
}

var (
	errIncomplete = errors.New("the point is incomplete, so restoring the topics with faults needs --allow-gaps")
	errExpiry     = errors.New("old points could not be deleted")
	errNoTopics   = errors.New("no topic was backed up")
)

// repeat ends only with ctx, or for another cluster or writer.
func repeat(ctx context.Context, e *cli.Env, every time.Duration, run func(context.Context) error) error {
	for ctx.Err() == nil {
		due := time.Now().Add(every)
		err := run(ctx)
		wait := max(time.Until(due), 0)
		switch {
		case err == nil, ctx.Err() != nil:
		case errors.Is(err, backup.ErrLocked), errors.Is(err, backup.ErrOtherCluster),
			errors.Is(err, source.ErrOtherCluster), errors.Is(err, errOtherMetadata):
			return err
		case errors.Is(err, errIncomplete), errors.Is(err, errNoTopics), errors.Is(err, errExpiry):
			e.Errorf("%v", err)
		default:
			wait = min(every, retryDelay)
			e.Errorf("The run failed, and is retried in %v: %v", wait, err)
		}
		clock.Sleep(ctx, clock.System{}, wait)
	}
	return ctx.Err()
}

func (s *session) runOnce(ctx context.Context) (err error) {
	defer func() { s.metrics.countRun(err) }()
	began := time.Now()
	c := source.New(s.source)
	defer c.Close()
	result, err := s.capture(ctx, c)
	if err != nil {
		return err
	}
	s.report(result, time.Since(began))
	if !result.RecopyPending {
		s.o.Recopy = Patterns{}
	}
	contentsErr := s.checkContents(result)
	if contentsErr == nil {
		s.metrics.notePoint(result.Point.Summary)
	}
	if s.o.Retention.Keep > 0 {
		if err := s.expire(ctx, c, result.Point, cleanup{}); err != nil {
			return fmt.Errorf("%w: %w", errExpiry, err)
		}
	}
	if contentsErr == nil && result.Point.Incomplete {
		return errIncomplete
	}
	return contentsErr
}

// checkContents keeps a mistake that leaves something out from passing for a backup. A cluster may have no topics,
// though.
func (s *session) checkContents(result *capture.Result) error {
	topics := result.Point.Topics
	if len(topics) == 0 && result.MayHideTopics {
		return fmt.Errorf("%w, and this client lacks rights; weir backup --help lists them", errNoTopics)
	}
	if s.o.Topics.union != nil && !matchesAny(s.o.Topics.union, topics) {
		return fmt.Errorf("%w, because --topics selects none", errNoTopics)
	}
	return nil
}

func (s *session) buildOptions(c *source.Client) capture.Options {
	return capture.Options{
		Client: c, Repository: s.repository, Clock: clock.System{},
		Topics: s.o.Topics.union, Exclude: s.o.Exclude.union, Recopy: s.o.Recopy.union,
		BytesPerSecond: s.o.BytesPerSecond, Keep: s.o.Retention.Keep,
	}
}

func (s *session) capture(ctx context.Context, c *source.Client) (*capture.Result, error) {
	progress := newProgress(s.Env, "Copied")
	o := s.buildOptions(c)
	o.OnProgress = progress.show
	if s.o.MetadataDir != "" {
		o.ReadUsers = func(ctx context.Context, clusterID string) ([]backup.User, error) {
			return readUsers(ctx, s.o.FS, s.o.MetadataDir, clusterID)
		}
	}
	result, err := capture.Run(ctx, o)
	if renewal, ok := errors.AsType[*capture.RenewalError](err); ok && ctx.Err() == nil {
		s.Errorf("The run is repeated without renewing old copies: %v", err)
		s.expireAfterFailure(ctx, c, cleanup{needsSpace: true, abandoned: renewal.Topics})
		o.PostponeRenewal = true
		result, err = capture.Run(ctx, o)
	}
	progress.End()
	if err == nil || ctx.Err() != nil {
		return result, err
	}
	if c.ClusterID() == "" {
		return nil, s.addConnectionHint(ctx, err)
	}
	if !errors.Is(err, backup.ErrOtherCluster) {
		s.expireAfterFailure(ctx, c, cleanup{needsSpace: errors.Is(err, backup.ErrNotStored)})
	}
	return nil, err
}

// addConnectionHint connects as the other commands do, whose client recognizes mistakes such as missing TLS.
func (s *session) addConnectionHint(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	c, err := client.Connect(s.o.Cluster)
	if err != nil {
		return errors.Join(cause, err)
	}
	defer c.Close()
	_, err = c.Metadata(ctx, "metadata")
	failure, ok := errors.AsType[*cli.Failure](err)
	if !ok || failure.Hint == "" || ctx.Err() != nil {
		return cause
	}
	return fmt.Errorf("%w\nhint: %s", cause, failure.Hint)
}

func (s *session) report(result *capture.Result, took time.Duration) {
	p := result.Point
	if p.Number == 1 { // this shows a mistyped URL, or a volume that is not mounted
		s.Printf("Began a new backup in %s.\n", s.repository)
	}
	s.Printf("Point %d at %s has %s, %s and %s. Copied %s in %v.\n", p.Number, backupcli.FormatTime(p.Time),
		cli.Count(p.TopicCount, "topic"), cli.Count(len(p.Groups), "group"), cli.Size(p.Bytes),
		cli.Size(result.CopiedBytes), took.Round(time.Millisecond))
	for _, note := range result.Notes {
		s.Println(note)
	}
	if len(result.Dropped) > 0 {
		s.Printf("Point %d is the last with these topics, which were deleted, re-created or deselected: %s.\n",
			p.Number-1, strings.Join(result.Dropped, ", "))
	}
	warnings := slices.Clone(p.Omissions)
	if len(p.Users) > 0 && !s.repository.Encrypts() {
		warnings = append(warnings, "SCRAM credentials are stored unencrypted; --store-config can name a key.")
	}
	warnings = append(warnings, s.o.Topics.describeUnmatched("--topics", p.Topics)...)
	warnings = append(warnings, s.o.Recopy.describeUnmatched("--recopy", p.Topics)...)
	for _, warning := range warnings {
		if !slices.Contains(s.warnings, warning) {
			s.Println(warning)
		}
	}
	s.warnings = warnings
	if result.MayHideTopics {
		s.Errorf("Warning: ACLs may hide topics from this backup. Allow it DESCRIBE on all topics and on the cluster.")
	}
	for _, fault := range p.Faults {
		s.Errorf("Fault: %s", fault)
	}
}

// progress also prints a line each minute where there is no terminal, because a run can take hours.
type progress struct {
	*cli.Progress
	env     *cli.Env
	verb    string
	printed time.Time
}

func newProgress(e *cli.Env, verb string) *progress {
	return &progress{Progress: e.Progress("bytes", 0), env: e, verb: verb, printed: time.Now()}
}

func (p *progress) show(bytes int64) {
	p.At(bytes)
	if !p.env.Live && time.Since(p.printed) >= time.Minute {
		p.printed = time.Now()
		p.env.Errorf("%s %s so far.", p.verb, cli.Size(bytes))
	}
}
