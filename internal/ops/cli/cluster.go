package cli

import (
	"cmp"
	"slices"
	"strings"
	"sync"
)

// ClusterFlags is what a command line says about its cluster.
type ClusterFlags struct {
	Bootstrap   string   // "" if the line has no address
	Controllers bool     // Bootstrap names controllers
	Config      string   // --command-config, or an older name of it
	Profile     string   // --profile
	Properties  []string // key=value from flags, which win over the file

	// TakesControllers says that the command can work with bootstrap.controllers of a file.
	TakesControllers bool
}

// Cluster is the cluster that a command works with.
type Cluster struct {
	Bootstrap   string
	Controllers bool
	Config      string // the file with the client's settings, which may be a profile's; "" for none
	Source      string // where the address came from, such as "profile prod"
}

// ClusterFinder completes a command line's flags from the environment and the profiles.
type ClusterFinder func(*Env, ClusterFlags) (Cluster, error)

type foundCluster struct {
	Cluster
	announce sync.Once
}

// FindCluster returns the cluster that the flags mean, and remembers it for AnnounceCluster. Without a Finder the flags are
// taken as they are.
func (e *Env) FindCluster(f ClusterFlags) (Cluster, error) {
	if e.Finder == nil {
		return Cluster{Bootstrap: f.Bootstrap, Controllers: f.Controllers, Config: f.Config}, nil
	}
	c, err := e.Finder(e, f)
	if err == nil && (e.cluster == nil || e.cluster.Bootstrap != c.Bootstrap) { // one tool may pass its address on to another
		e.cluster = &foundCluster{Cluster: c}
	}
	return c, err
}

// AnnounceCluster says on standard error, once, which cluster FindCluster has found. Clients call it at their first request
// that changes something; a command calls it earlier if it asks for confirmation.
func (e *Env) AnnounceCluster() {
	if c := e.cluster; c != nil {
		c.announce.Do(func() { e.Errorf("cluster: %s (%s)", c.Bootstrap, c.Source) })
	}
}

// The flags that say which cluster is meant.
const (
	BootstrapFlag  = "bootstrap-server"
	ControllerFlag = "bootstrap-controller"
	ConfigFlag     = "command-config"
	ProfileFlag    = "profile"

	BootstrapHelp = "brokers to connect to (default: from --profile or --command-config, then WEIR_BOOTSTRAP_SERVER or WEIR_PROFILE, " +
		"the current profile, 127.0.0.1:9092)"
	ProfileHelp = "a cluster and its client settings, as saved by weir profile set"
)

// All the names under which tools take client settings.
var (
	configFlags         = []string{ConfigFlag, "admin.config", "consumer.config", "consumer-config", "producer.config", "config-file"}
	argparseConfigFlags = slices.Concat(configFlags, []string{"config"})
	propertyFlags       = []string{"command-property", "consumer-property", "producer-property", "producer-props"}
)

// addressFlag returns the index of the option that takes the brokers' addresses, or -1 for an offline tool.
func (j *Jopt) addressFlag() int {
	return slices.IndexFunc(j.Options, func(o Option) bool {
		return o.Name == BootstrapFlag || o.Name == "broker-list" && strings.HasPrefix(o.Arg, "host")
	})
}

// as returns the syntax that a tool has under a name.
func (j *Jopt) as(name string) *Jopt {
	i := j.addressFlag()
	if _, done := j.find(ProfileFlag); i < 0 || done || !isNative(name) {
		return j
	}
	out := *j
	out.Options = append(slices.Clone(j.Options), Option{Name: ProfileFlag, Arg: "name", Help: ProfileHelp})
	out.Options[i].Alias, out.Options[i].Required, out.Options[i].Help = "b", false, BootstrapHelp
	return &out
}

// as returns the syntax that a tool has under a name.
func (a *Argparse) as(name string) *Argparse {
	if !isNative(name) {
		return a
	}
	out := *a
	out.Flags, out.Commands = withProfile(a.Flags), slices.Clone(a.Commands)
	for i := range out.Commands {
		out.Commands[i].Flags = withProfile(out.Commands[i].Flags)
	}
	return &out
}

func hasFlag(flags []Flag, long string) bool {
	return slices.ContainsFunc(flags, func(f Flag) bool { return f.Long == long })
}

// selectClusterFlags returns the flags that name a cluster. They take no abbreviation from a subcommand's own flags.
func selectClusterFlags(flags []Flag) (selected []Flag) {
	for _, f := range flags {
		if slices.Contains([]string{BootstrapFlag, ControllerFlag, ConfigFlag, ProfileFlag}, f.Long) {
			f.Yields = true
			selected = append(selected, f)
		}
	}
	return selected
}

func withProfile(flags []Flag) []Flag {
	if !hasFlag(flags, BootstrapFlag) || hasFlag(flags, ProfileFlag) {
		return flags
	}
	out := append(slices.Clone(flags), Flag{Long: ProfileFlag, Value: "NAME", Help: ProfileHelp})
	for i := range out {
		switch f := &out[i]; f.Long {
		case BootstrapFlag:
			f.Short, f.Required, f.Help = "b", false, BootstrapHelp
		case ControllerFlag:
			f.Required = false
		}
	}
	return out
}

// findCluster fills in the address and the settings file as if they had been typed.
func (j *Jopt) findCluster(e *Env, g *Given) error {
	i := j.addressFlag()
	if i < 0 || !e.Native() || g.Has("zookeeper") {
		return nil
	}
	address := j.Options[i].Name
	// A stray word may be a mistyped address or profile, and the default would then be the wrong cluster.
	if len(g.Args) > 0 && !j.TakesArgs && !j.LocalDefault && !g.Has(address) && !g.Has(ControllerFlag) {
		return Failf("nothing was done: the command has words that belong to no flag, and no --%s", address)
	}
	_, takesControllers := j.find(ControllerFlag)
	err := flagValues(g.values).findCluster(e, address, configFlags, takesControllers)
	if err == nil && g.Changes {
		e.AnnounceCluster() // before the tool asks for confirmation
	}
	return err
}

// findCluster fills in the address and the settings file as if they had been typed.
func (a *Argparse) findCluster(e *Env, p *Parsed) error {
	flags := a.Flags
	if i := slices.IndexFunc(a.Commands, func(s Sub) bool { return s.Name == p.Command }); i >= 0 {
		flags = slices.Concat(flags, a.Commands[i].Flags)
		if a.Commands[i].TakesNodeConfig {
			p.NodeConfig = p.Value(ConfigFlag)
		}
	}
	if !hasFlag(flags, BootstrapFlag) || !e.Native() {
		return nil
	}
	if p.NodeConfig != "" && p.Has(ProfileFlag) {
		delete(p.values, ConfigFlag) // the profile's file takes its place
	}
	return flagValues(p.values).findCluster(e, BootstrapFlag, argparseConfigFlags, hasFlag(flags, ControllerFlag))
}

// flagValues are the values of a parsed command line, by flag.
type flagValues map[string][]string

// last returns the first of the flags that has a value, and its last value.
func (v flagValues) last(flags ...string) (flag, value string) {
	for _, flag := range flags {
		if values := v[flag]; len(values) > 0 {
			return flag, values[len(values)-1]
		}
	}
	return "", ""
}

func (v flagValues) properties() (settings []string) {
	for _, flag := range propertyFlags {
		settings = append(settings, v[flag]...)
	}
	return settings
}

func (v flagValues) clusterFlags(address string, files []string) (f ClusterFlags, err error) {
	var typed, profile string
	typed, f.Bootstrap = v.last(ControllerFlag, address)
	profile, f.Profile = v.last(ProfileFlag)
	_, f.Config = v.last(files...)
	f.Controllers, f.Properties = typed == ControllerFlag, v.properties()
	switch {
	case typed != "" && f.Bootstrap == "":
		return f, EmptyFlag(typed)
	case profile != "" && f.Profile == "":
		return f, EmptyFlag(profile)
	}
	return f, nil
}

func (v flagValues) findCluster(e *Env, address string, files []string, takesControllers bool) error {
	f, err := v.clusterFlags(address, files)
	if err != nil {
		return err
	}
	f.TakesControllers = takesControllers
	c, err := e.FindCluster(f)
	if err != nil {
		return err
	}
	if c.Controllers {
		address = ControllerFlag
	}
	if f.Bootstrap == "" && c.Bootstrap != "" {
		v[address] = []string{c.Bootstrap}
	}
	if file, _ := v.last(files...); c.Config != f.Config {
		v[cmp.Or(file, ConfigFlag)] = []string{c.Config}
	}
	delete(v, ProfileFlag) // some tools refuse every flag that their action does not list
	return nil
}

// EmptyFlag is the error for a cluster flag without a value, as an unset shell variable leaves it. No default replaces it.
func EmptyFlag(flag string) error { return Failf("the value of --%s is empty", flag) }
