package connect

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"weir/internal/ops/console/web"
)

const (
	running = "RUNNING"
	paused  = "PAUSED"
	stopped = "STOPPED"
	failed  = "FAILED"
)

type connector struct {
	Name     string
	Type     string   // sink or source
	Instance instance `json:"connector"`
	Tasks    []instance
}

// instance is a task, or the part of a connector that creates its tasks.
type instance struct {
	ID     int // of a task
	State  string
	Worker string `json:"worker_id"`
	Trace  string
}

func (c connector) countTasks(state string) (n int) {
	for _, task := range c.Tasks {
		if task.State == state {
			n++
		}
	}
	return n
}

func (c connector) hasFailure() bool { return c.Instance.State == failed || c.countTasks(failed) > 0 }

// group returns a sink's default consumer group, or "". Only the settings would show whether it uses another.
func (c connector) group() string {
	if c.Type != "sink" {
		return ""
	}
	return "connect-" + c.Name
}

func (c *Client) listConnectors(ctx context.Context) ([]connector, error) {
	var byName map[string]struct{ Status connector }
	if err := c.get(ctx, "/connectors?expand=status", &byName); err != nil {
		return nil, err
	}
	var all []connector
	for _, entry := range byName {
		all = append(all, entry.Status)
	}
	slices.SortFunc(all, func(a, b connector) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

func (c *Client) readConnector(ctx context.Context, name string) (connector, error) {
	path, err := resourcePath(name)
	if err != nil || strings.ContainsAny(name, `/\%`) { // Connect 4.3 creates such names, but refuses them in a path
		return c.findInList(ctx, name)
	}
	var status connector
	err = c.get(ctx, path+"/status", &status)
	return status, err
}

func (c *Client) findInList(ctx context.Context, name string) (connector, error) {
	all, err := c.listConnectors(ctx)
	if err != nil {
		return connector{}, err
	}
	i := slices.IndexFunc(all, func(c connector) bool { return c.Name == name })
	if i < 0 {
		return connector{}, web.NotFound("Connect has no connector with this name.")
	}
	return all[i], nil
}

// listTopics returns the topics from which a connector has read records, or to which it has written some.
func (c *Client) listTopics(ctx context.Context, name string) ([]string, error) {
	path, err := resourcePath(name)
	if err != nil {
		return nil, err
	}
	var byName map[string]struct{ Topics []string }
	if err := c.get(ctx, path+"/topics", &byName); err != nil {
		return nil, err
	}
	return byName[name].Topics, nil
}

// resourcePath refuses a name such as "a/../b", which a proxy or a forwarding worker could resolve to connector b.
func resourcePath(name string) (string, error) {
	for segment := range strings.SplitSeq(name, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return "", web.Invalid(`The console cannot manage a name with an empty, "." or ".." path segment.`)
		}
	}
	return "/connectors/" + url.PathEscape(name), nil
}
