package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func remove(p *cli.Parsed) (func(context.Context, *cli.Env, *client.Client) error, error) {
	id := p.Number("controller-id")
	if id < 0 {
		return nil, cli.Failf("Invalid negative --controller-id: %d", id)
	}
	text := p.Value("controller-directory-id")
	dir, err := uuid.Parse(text)
	if err != nil {
		return nil, &cli.Failure{
			Text: fmt.Sprintf("Failed to parse --controller-directory-id: Input string `%s` decoded as %d bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID", text, len(text)*6/8),
			Hint: "describe --replication prints the ids of the directories", Code: 1,
		}
	}
	return func(ctx context.Context, e *cli.Env, c *client.Client) error {
		if p.Has("dry-run") {
			e.Printf("DRY RUN of removing KRaft controller %d with directory id %s\n", id, dir)
			if p.Has("unregister") {
				e.Printf("DRY RUN of unregistering KRaft controller %d\n", id)
			}
			return nil
		}
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = id, dir
		before, known := findVoter(ctx, c, id)
		isVoter := known && before != nil && before.ReplicaDirectoryID == dir
		if isVoter {
			warnOfAutoJoin(ctx, e, c, id)
		}
		if err := c.Change(ctx, "removeRaftVoter", req, isVoter); err != nil {
			return err
		}
		e.Printf("Removed KRaft controller %d with directory id %s\n", id, dir)
		if !p.Has("unregister") {
			return nil
		}
		if err := c.UnregisterController(ctx, id); err != nil {
			e.Errorf("Failed to unregister controller %d. To retry, run weir cluster unregister-controller --id %[1]d", id)
			return err
		}
		e.Printf("Unregistered KRaft controller %d\n", id)
		return nil
	}, nil
}

// findVoter returns nil if no voter has the id, and false if the voters cannot be read.
func findVoter(ctx context.Context, c *client.Client, id int32) (_ *kmsg.DescribeQuorumResponseTopicPartitionReplicaState, known bool) {
	_, state, err := ask(ctx, c)
	for _, v := range state.CurrentVoters {
		if v.ReplicaID == id {
			return &v, err == nil
		}
	}
	return nil, err == nil
}

// voter is a controller as its own settings describe it.
type voter struct {
	id        int32
	dir       uuid.UUID
	listeners []kmsg.AddRaftVoterRequestListener
}

func add(p *cli.Parsed) (func(context.Context, *cli.Env, *client.Client) error, error) {
	if !p.Has("command-config") {
		return nil, cli.Failf("You must supply the configuration file of the controller you are adding when using add-controller.")
	}
	v, err := readVoter(cmp.Or(p.NodeConfig, p.Value("command-config"))) // a profile can hold the node's settings
	if err != nil {
		return nil, err
	}
	var endpoints []string
	for _, l := range v.listeners {
		endpoints = append(endpoints, fmt.Sprintf("%s://%s:%d", l.Name, l.Host, l.Port))
	}
	told := fmt.Sprintf("controller %d with directory id %s and endpoints: %s", v.id, v.dir, strings.Join(endpoints, ", "))
	return func(ctx context.Context, e *cli.Env, c *client.Client) error {
		if p.Has("dry-run") {
			e.Println("DRY RUN of adding " + told)
			return nil
		}
		req := kmsg.NewPtrAddRaftVoterRequest()
		req.TimeoutMillis, req.VoterID, req.VoterDirectoryID, req.Listeners = c.TimeoutMs(), v.id, v.dir, v.listeners
		before, known := findVoter(ctx, c, v.id)
		if err := c.Change(ctx, "addRaftVoter", req, known && before == nil); errors.As(err, new(*client.Error)) {
			return explainAdd(err)
		} else if err != nil {
			return err
		}
		e.Println("Added " + told)
		return nil
	}, nil
}

// explainAdd adds the likely mistake to a refusal to add a voter.
func explainAdd(err error) error {
	f := &cli.Failure{Text: err.Error(), Code: 1, Cause: err}
	switch {
	case errors.Is(err, kerr.RequestTimedOut):
		f.Hint = "try again in a few seconds. If it keeps failing, check that the node runs and follows this quorum; " +
			"one that was formatted with --standalone never does (docs/operate/routine.md)"
	case errors.Is(err, kerr.DuplicateVoter):
		f.Hint = "with the same directory id it is a voter already; if its disk was replaced, first run remove-controller with the old directory id"
	default:
		return err
	}
	return f
}

const notAController = " Is this a valid controller configuration file?"

func readVoter(path string) (voter, error) {
	var v voter
	props, err := client.Load(path, nil)
	if err != nil {
		return v, err
	}
	text, ok := props["node.id"]
	if !ok {
		return v, cli.Failf("node.id not found in configuration file." + notAController)
	}
	id, err := strconv.ParseInt(config.Trim(text), 10, 32)
	if err != nil {
		return v, cli.NotANumber(text, "")
	}
	v.id = int32(id)
	logDirs := strings.Split(props["log.dirs"], ",")
	for i := range logDirs {
		logDirs[i] = strings.TrimSpace(logDirs[i])
	}
	dir := props.Or("metadata.log.dir", format.FindMetadataDir(vfs.OS(), logDirs))
	if dir == "" {
		return v, cli.Failf("Neither metadata.log.dir nor log.dirs were found." + notAController)
	}
	if v.dir, err = directoryID(dir); err != nil {
		return v, err
	}
	v.listeners, err = listeners(props)
	return v, err
}

func directoryID(dir string) (uuid.UUID, error) {
	path := filepath.Join(dir, "meta.properties")
	text, err := os.ReadFile(path)
	if err != nil {
		return uuid.UUID{}, &cli.Failure{Text: "Unable to read meta.properties from " + dir, Hint: err.Error(), Code: 1}
	}
	entries, err := config.Properties(path, string(text))
	if err != nil {
		return uuid.UUID{}, err
	}
	if entries["directory.id"] == "" {
		return uuid.UUID{}, cli.Failf("No directory id found in %s", dir)
	}
	return uuid.Parse(entries["directory.id"])
}

// listeners are the addresses at which other controllers find this one.
func listeners(props client.Properties) ([]kmsg.AddRaftVoterRequestListener, error) {
	names := cli.Items(props["controller.listener.names"])
	if names == nil {
		return nil, cli.Failf("controller.listener.names was not found." + notAController)
	}
	var out []kmsg.AddRaftVoterRequestListener
	for _, list := range []string{props["advertised.listeners"], props["listeners"]} {
		for _, item := range cli.Items(list) {
			name, address, _ := strings.Cut(strings.TrimSpace(item), "://")
			known := slices.ContainsFunc(out, func(l kmsg.AddRaftVoterRequestListener) bool { return l.Name == name })
			if known || !slices.Contains(names, name) {
				continue
			}
			host, text, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			port, err := strconv.ParseUint(text, 10, 16)
			if err != nil {
				return nil, cli.Failf("%s: %s is not a port", item, text)
			}
			if host == "" {
				if host, err = os.Hostname(); err != nil {
					return nil, err
				}
			}
			l := kmsg.NewAddRaftVoterRequestListener()
			l.Name, l.Host, l.Port = name, host, uint16(port)
			out = append(out, l)
		}
	}
	if out == nil {
		return nil, cli.Failf("No listener of controller.listener.names (%s) is among listeners.", strings.Join(names, ","))
	}
	return out, nil
}
