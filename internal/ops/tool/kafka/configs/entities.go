package configs

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// kinds are what has settings, as --entity-type names them.
var kinds = []string{"broker-loggers", "topics", "clients", "users", "brokers", "ips", "client-metrics", "groups"}

// entity is whose settings are meant: one by its name, the defaults, or all of a kind.
type entity struct {
	kind  string
	name  string // "" for the defaults
	named bool   // false: all of the kind
}

// single is one of a kind: "topic".
func (e entity) single() string { return strings.TrimSuffix(e.kind, "s") }

// quota says that the kind is limited and not configured.
func (e entity) quota() bool { return e.kind == "users" || e.kind == "clients" || e.kind == "ips" }

// Flags that say kind and name at once, in the order in which they count.
var (
	direct = []struct{ flag, kind string }{
		{"topic", "topics"}, {"client", "clients"}, {"user", "users"}, {"broker", "brokers"},
		{"broker-logger", "broker-loggers"}, {"ip", "ips"}, {"client-metrics", "client-metrics"}, {"group", "groups"},
	}
	defaults = []struct{ flag, kind string }{
		{"client-defaults", "clients"}, {"user-defaults", "users"}, {"broker-defaults", "brokers"}, {"ip-defaults", "ips"},
	}
)

// entities are those that the flags mean.
func entities(g *cli.Given, args []string) ([]entity, error) {
	types := slices.Clone(g.Values("entity-type"))
	names := longNames(args)
	for _, d := range direct {
		if g.Has(d.flag) {
			types, names = append(types, d.kind), append(names, g.Value(d.flag))
		}
	}
	for _, d := range defaults {
		if g.Has(d.flag) {
			types, names = append(types, d.kind), append(names, "")
		}
	}
	if err := checkTypes(g, types); err != nil {
		return nil, err
	}
	if err := checkNames(g, types, names); err != nil {
		return nil, err
	}
	var out []entity
	for i, kind := range types {
		e := entity{kind: kind}
		if i < len(names) {
			e.name, e.named = names[i], true
		}
		out = append(out, e)
	}
	return out, nil
}

// longNames are those of --entity-name and --entity-default, which belong to the --entity-type flags in their order.
func longNames(args []string) []string {
	var out []string
	for i, arg := range args {
		flag, value, attached := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		switch {
		case !strings.HasPrefix(arg, "-"):
		case flag == "entity-default":
			out = append(out, "")
		case flag == "entity-name" && attached:
			out = append(out, value)
		case flag == "entity-name" && i+1 < len(args):
			out = append(out, args[i+1])
		}
	}
	return out
}

func checkTypes(g *cli.Given, types []string) error {
	if len(types) == 0 {
		return &cli.Failure{Text: "At least one entity type must be specified", Hint: "say whose settings: --topic NAME, --broker ID, --broker-defaults, --user NAME, --group ID …", Code: 1}
	}
	for i, kind := range types {
		if !slices.Contains(kinds, kind) {
			return cli.Failf("Invalid entity type %s, the entity type must be one of %s with a --bootstrap-server or --bootstrap-controller argument", kind, strings.Join(kinds, ", "))
		}
		if slices.Contains(types[:i], kind) {
			return cli.Failf("Duplicate entity type(s) specified: %s", kind)
		}
	}
	if len(types) > 1 && (len(types) > 2 || !slices.Contains(types, "users") || !slices.Contains(types, "clients")) {
		return cli.Failf("Only 'users' and 'clients' entity types may be specified together")
	}
	short := 0
	for _, d := range slices.Concat(direct, defaults) {
		if g.Has(d.flag) {
			short++
		}
	}
	if short > 0 && len(g.Given("entity-type", "entity-name", "entity-default")) > 0 {
		return cli.Failf("--entity-{type,name,default} should not be used in conjunction with specific entity flags")
	}
	return nil
}

func checkNames(g *cli.Given, types, names []string) error {
	kind := types[0]
	defaultable := slices.Contains([]string{"users", "clients", "brokers", "ips"}, kind)
	switch {
	case g.Has("describe") && !defaultable && g.Has("entity-default"):
		return cli.Failf("--entity-default must not be specified with --describe of %s", kind)
	case g.Has("describe") && kind == "broker-loggers" && len(names) == 0:
		return cli.Failf("An entity name must be specified with --describe of %s", kind)
	case g.Has("alter") && !defaultable && (len(names) == 0 || names[0] == ""):
		return cli.Failf("An entity name must be specified with --alter of %s", kind)
	case g.Has("alter") && len(names) == 0:
		return cli.Failf("An entity-name or default entity must be specified with --alter of users, clients, brokers or ips")
	case g.Has("alter") && len(names) != len(types):
		return cli.Failf("An entity name must be specified for every entity type")
	case len(names) == 0 || names[0] == "" && kind != "topics":
		return nil
	}
	name := names[0]
	switch kind {
	case "brokers", "broker-loggers":
		if _, err := strconv.ParseInt(name, 10, 32); err != nil {
			return cli.Failf("The entity name for %s must be a valid integer broker id, but it is: %s", kind, name)
		}
	case "ips":
		if _, err := net.LookupHost(name); err != nil {
			return &cli.Failure{Text: fmt.Sprintf("The entity name for %s must be a valid IP or resolvable host, but it is: %s", kind, name), Hint: err.Error(), Code: 1}
		}
	case "topics":
		if why := config.InvalidTopicName(name); why != "" && g.Has("describe") {
			return cli.Failf("%s", why)
		}
	}
	return nil
}
