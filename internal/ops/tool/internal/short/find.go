package short

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Unique returns names without repetitions, in their order.
func Unique(names []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		repeated := seen[name]
		seen[name] = true
		return repeated
	})
}

// NotFound is the error for a name that is not among the known ones. It suggests a similar one, or else gives the advice.
func NotFound(noun, name string, known []string, advice string) error {
	text := fmt.Sprintf("there is no %s %+q", noun, name)
	if suggestion := Suggest(name, known); suggestion != "" {
		return cli.Failf("%s%s", text, suggestion)
	}
	if strings.ContainsAny(name, "*?[|,") {
		advice = "names are taken literally, never as patterns or lists; " + advice
	}
	return &cli.Failure{Text: text, Hint: advice, Code: 1}
}

// Suggest is cli.Suggest for names whose case matters.
func Suggest(name string, known []string) string {
	if i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); i >= 0 {
		return "; did you mean " + known[i] + "?"
	}
	return cli.Suggest(name, known)
}

// FindTopics describes topics by their exact names. It fails unless all exist.
func FindTopics(ctx context.Context, c *client.Client, names ...string) ([]admin.Topic, error) {
	names = Unique(names)
	described, err := admin.DescribeTopics(ctx, c, names...)
	if err != nil {
		return nil, err
	}
	var topics []admin.Topic
	for i, name := range names {
		t, err := described[i].Topic, described[i].Err
		if errors.Is(err, admin.ErrNoTopic) {
			var known []string
			all, _ := c.AllTopics(ctx, true) // only for the suggestion
			for _, other := range all {
				known = append(known, *other.Topic)
			}
			err = NotFound("topic", name, known, "weir topic list shows the topics, and weir topic create makes one")
		}
		if err != nil {
			return nil, err
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// FindTopic is FindTopics for one name.
func FindTopic(ctx context.Context, c *client.Client, name string) (admin.Topic, error) {
	topics, err := FindTopics(ctx, c, name)
	if err != nil {
		return admin.Topic{}, err
	}
	return topics[0], nil
}
