package client

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// The variables that name a cluster, and the address that counts when nothing does.
const (
	BootstrapVariable = "WEIR_BOOTSTRAP_SERVER"
	ProfileVariable   = "WEIR_PROFILE"
	LocalAddress      = "127.0.0.1:9092"
)

const (
	serversKey     = "bootstrap.servers"
	controllersKey = "bootstrap.controllers"
)

// FindCluster is the cli.ClusterFinder of every command. The command line comes first, then the variables, the current profile
// and the local default. Credentials go only to the address beside them, or to one on the same command line.
func FindCluster(e Command, f cli.ClusterFlags) (cli.Cluster, error) {
	if f.Profile != "" && f.Config != "" {
		return cli.Cluster{}, &cli.Failure{
			Text: "--profile and --command-config cannot be combined", Code: 1,
			Hint: "a profile is a settings file already; weir profile set adds settings to it",
		}
	}
	typed, err := typedAddress(f)
	switch {
	case err != nil:
		return typed, err
	case typed.Bootstrap != "" && f.Profile != "":
		c, _, err := ReadProfile(profile.DefaultStore(), f.Profile)
		typed.Config, typed.Source = c.Config, typed.Source+", with the settings of profile "+f.Profile
		return typed, err
	case typed.Bootstrap != "":
		return typed, nil
	case f.Profile != "":
		c, err := profileCluster(f, f.Profile, "profile "+f.Profile)
		hintOverridden(e, c, f.Profile)
		return c, err
	}
	settings := Properties{}
	if f.Config != "" {
		if settings, f.Config, err = peekProperties(f.Config); err != nil {
			return cli.Cluster{}, err
		}
		if c, err := settings.cluster(f, f.Config); c.Bootstrap != "" || err != nil {
			hintOverridden(e, c, "")
			return c, err
		}
	}
	maps.Copy(settings, typedSettings(f))
	return defaultCluster(f, settings.hasCredentials())
}

func typedSettings(f cli.ClusterFlags) Properties {
	settings := Properties{}
	for _, s := range f.Properties {
		key, value, _ := strings.Cut(s, "=")
		settings[key] = value
	}
	return settings
}

// typedAddress returns the address on the command line, if it has one.
func typedAddress(f cli.ClusterFlags) (cli.Cluster, error) {
	c := cli.Cluster{Bootstrap: f.Bootstrap, Controllers: f.Controllers, Config: f.Config, Source: "from the command line"}
	if f.Bootstrap != "" {
		return c, nil
	}
	named, err := typedSettings(f).cluster(f, "the command line")
	c.Bootstrap, c.Controllers = named.Bootstrap, named.Controllers
	return c, err
}

// hintOverridden names a variable that points elsewhere than the command line does.
func hintOverridden(e Command, c cli.Cluster, profileName string) {
	if c.Bootstrap == "" {
		return
	}
	if address := os.Getenv(BootstrapVariable); address != "" && address != c.Bootstrap {
		e.Hint("%s is not used; the cluster is %s (%s)", BootstrapVariable, c.Bootstrap, c.Source)
	}
	if name := os.Getenv(ProfileVariable); name != "" && name != profileName {
		e.Hint("%s is not used; the cluster is %s (%s)", ProfileVariable, c.Bootstrap, c.Source)
	}
}

// defaultCluster finds the cluster for a command line without an address. credentials says whether the line brings any.
func defaultCluster(f cli.ClusterFlags, credentials bool) (c cli.Cluster, err error) {
	address, name := os.Getenv(BootstrapVariable), os.Getenv(ProfileVariable)
	source := "profile " + name + ", from " + ProfileVariable
	if address == "" && name == "" {
		if name, err = profile.DefaultStore().Current(); err != nil {
			return c, err
		}
		source = "current profile " + name
	}
	c = cli.Cluster{Bootstrap: LocalAddress, Config: f.Config, Source: "the default"}
	const addAddress = "add --bootstrap-server, or put bootstrap.servers into the file of --command-config"
	switch {
	case address != "" && name != "":
		return c, &cli.Failure{
			Text: BootstrapVariable + " and " + ProfileVariable + " are both set", Code: 1,
			Hint: "unset one of them, or name the cluster with --profile or --bootstrap-server",
		}
	case name != "" && f.Config != "":
		text := fmt.Sprintf("%s has no %s, and is not combined with another source of settings (%s)", f.Config, serversKey, source)
		return c, &cli.Failure{Text: text, Hint: addAddress, Code: 1}
	case name != "" && credentials:
		return c, &cli.Failure{Text: "the command has credentials but names no cluster", Hint: "add --bootstrap-server or --profile", Code: 1}
	case name != "":
		return profileCluster(f, name, source)
	case address != "":
		c.Bootstrap, c.Source = address, "from "+BootstrapVariable
		if _, err := addresses(address); err != nil {
			return c, cli.Wrap(BootstrapVariable+": ", err)
		}
	}
	if credentials {
		text := fmt.Sprintf("the settings have credentials but no %s, so they are not sent to %s (%s)", serversKey, c.Bootstrap, c.Source)
		return c, &cli.Failure{Text: text, Hint: addAddress, Code: 1}
	}
	return c, nil
}

// ReadProfile returns the cluster and the settings of a profile, or the reason why commands must not use it.
func ReadProfile(store profile.Store, name string) (cli.Cluster, Properties, error) {
	p, err := store.Read(name)
	if err != nil {
		return cli.Cluster{}, nil, err
	}
	c, err := Properties(p.Settings).cluster(cli.ClusterFlags{TakesControllers: true}, p.Path)
	if err == nil && c.Bootstrap == "" {
		err = &cli.Failure{Text: p.Path + " has no " + serversKey, Hint: "weir profile set " + name + " -b HOST:PORT adds it", Code: 1}
	}
	return c, p.Settings, cmp.Or(err, p.CheckPrivate())
}

func profileCluster(f cli.ClusterFlags, name, source string) (cli.Cluster, error) {
	c, _, err := ReadProfile(profile.DefaultStore(), name)
	if err != nil {
		return cli.Cluster{}, err
	}
	if c.Controllers && !f.TakesControllers {
		return cli.Cluster{}, needsBrokers(c.Config)
	}
	c.Source = source
	return c, nil
}

func needsBrokers(file string) error {
	return cli.Failf("%s has %s, but this command needs %s", file, controllersKey, serversKey)
}

// Address returns the brokers or controllers that the settings name, or "". Errors call the settings by origin.
func (p Properties) Address(origin string) (string, error) {
	c, err := p.cluster(cli.ClusterFlags{TakesControllers: true}, origin)
	return c.Bootstrap, err
}

// cluster returns the cluster that the settings of a file name, with an empty address if they name none.
func (p Properties) cluster(f cli.ClusterFlags, file string) (cli.Cluster, error) {
	key := serversKey
	if _, ok := p[key]; !ok {
		key = controllersKey
	}
	if _, ok := p[key]; !ok {
		return cli.Cluster{}, p.refuseMisspelledAddress(file)
	}
	if key == controllersKey && !f.TakesControllers {
		return cli.Cluster{}, needsBrokers(file)
	}
	// A reference that cannot be resolved stays as it is: in the address it is refused below, elsewhere Load reports it.
	resolved, _ := Host().Resolve(p)
	address := config.Trim(resolved[key])
	if _, err := addresses(address); err != nil {
		if found := config.Pasted(address); found != "" {
			file += ": " + key + " has " + found
		}
		return cli.Cluster{}, cli.Wrap(file+": ", err)
	}
	return cli.Cluster{Bootstrap: address, Controllers: key == controllersKey, Config: file, Source: "from " + file}, nil
}

// refuseMisspelledAddress keeps settings that were meant to name a cluster from being used with the default one.
func (p Properties) refuseMisspelledAddress(file string) error {
	for _, key := range slices.Sorted(maps.Keys(p)) {
		if key == "metadata.broker.list" || cli.Suggest(key, []string{serversKey}) != "" {
			return cli.Failf("%s has %q, but the key that names the cluster is %s", file, key, serversKey)
		}
	}
	return nil
}

// hasCredentials reports whether a broker would receive a login or a client certificate.
func (p Properties) hasCredentials() bool {
	if strings.HasPrefix(p.Protocol(), "SASL") {
		return true
	}
	for key := range p {
		if strings.HasPrefix(key, "ssl.keystore.") || key == "sasl.jaas.config" {
			return true
		}
	}
	return false
}

// peekProperties reads a file that the command will read again, and returns the path for that. A pipe, such as <(vault …),
// can be read only once, so its content goes into a new pipe.
func peekProperties(file string) (Properties, string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, "", err
	}
	settings, err := config.Properties(file, string(data))
	if err != nil {
		return nil, "", err
	}
	if info, err := os.Stat(file); err != nil || info.Mode().IsRegular() {
		return settings, file, err
	}
	file, err = pipeWith(data)
	return settings, file, err
}
