package offsets

import (
	"math"
	"slices"
	"strconv"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// filter is which partitions the flags mean.
func filter(g *cli.Given) (func(topic string, partition int32) bool, error) {
	if g.Has("topic-partitions") {
		if g.Has("topic") || g.Has("partitions") {
			return nil, cli.Failf("--topic-partitions cannot be used with --topic or --partitions")
		}
		return patterns(g.Value("topic-partitions"))
	}
	named := func(string) bool { return true }
	if g.Has("topic") {
		var err error
		if named, err = client.Pattern(g.Value("topic")); err != nil {
			return nil, err
		}
	}
	var ids []int32
	for _, word := range cli.Items(g.Value("partitions")) {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return nil, cli.Failf("--partitions expects a comma separated list of numeric partition ids, but received: %s", g.Value("partitions"))
		}
		ids = append(ids, int32(id))
	}
	return func(topic string, partition int32) bool {
		return named(topic) && (ids == nil || slices.Contains(ids, partition))
	}, nil
}

// rule is one pattern: a topic, and the partitions from low up to but not including high.
type rule struct {
	named     func(string) bool
	low, high int32
}

var form = lazy.Regexp(`^([^:,]*)(?::(?:([0-9]*)|(?:([0-9]*)-([0-9]*))))?$`)

func patterns(list string) (func(string, int32) bool, error) {
	var rules []rule
	words := cli.Items(list)
	if words == nil {
		words = []string{""}
	}
	for _, word := range words {
		r, err := parseRule(word)
		if err != nil {
			return nil, err
		}
		rules = append(rules, r)
	}
	return func(topic string, partition int32) bool {
		return slices.ContainsFunc(rules, func(r rule) bool { return r.named(topic) && r.low <= partition && partition < r.high })
	}, nil
}

func parseRule(word string) (rule, error) {
	r := rule{named: func(string) bool { return true }, high: math.MaxInt32}
	m := form().FindStringSubmatch(word)
	if m == nil {
		return r, &cli.Failure{Text: "Invalid rule specification: " + word, Hint: "examples: orders, orders:3, orders:2-5, orders:2-, :0", Code: 1}
	}
	var err error
	if m[1] != "" {
		if r.named, err = client.Pattern(m[1]); err != nil {
			return r, err
		}
	}
	number := func(text string, without int32) int32 {
		if text == "" || err != nil {
			return without
		}
		var n int64
		if n, err = strconv.ParseInt(text, 10, 32); err != nil {
			err = cli.NotANumber(text, "")
		}
		return int32(n)
	}
	if m[2] != "" {
		r.low = number(m[2], 0)
		r.high = r.low + 1
		return r, err
	}
	r.low, r.high = number(m[3], 0), number(m[4], math.MaxInt32)
	return r, err
}
