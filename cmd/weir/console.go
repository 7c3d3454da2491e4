package main

import (
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/console"
	"weir/internal/ops/console/sso"
)

func consoleCommand() *cobra.Command {
	var o console.Options
	var signIn bool
	cmd := &cobra.Command{
		Use:   "console",
		Short: "A web console for a cluster: health, topics, records, groups, brokers",
		Long: `Serves a web console for a cluster, Weir's or Apache Kafka's, and prints its address.

If the file of --command-config asks for SASL and has no credentials, users sign in
with their own. If it has credentials, the console uses them, serves only on loopback,
and needs the token in the printed address.

Changes and sign-ins are logged to standard error.`,
		Example: `  weir console
  weir console --bootstrap-server kafka1:9092 --command-config client.properties --read-only
  weir console --bootstrap-server kafka1:9092 --command-config client.properties --sign-in \
    --listen :9080 --tls-cert console.crt --tls-key console.key`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
			e := systemEnv(cmd.CommandPath())
			found, err := findCluster(cmd, e)
			if err != nil {
				return err
			}
			e.AnnounceCluster()
			cluster, err := console.ClusterOfTool(found.Bootstrap, found.Config, signIn, o.Logger)
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return console.Run(ctx, o, cluster, printConsoleURL)
		},
	}
	f := cmd.Flags()
	addClusterFlags(cmd)
	f.BoolVar(&signIn, "sign-in", false, "let users sign in, even if --command-config has credentials")
	addConsoleFlags(cmd, &o, "")
	return cmd
}

func printConsoleURL(url string) { fmt.Println("Console:", url) }

func addConsoleFlags(cmd *cobra.Command, o *console.Options, prefix string) {
	f := cmd.Flags()
	o.FlagPrefix = prefix
	f.StringVar(&o.Listen, prefix+"listen", console.DefaultAddress, "the console's address, host:port; port 0 picks a free one")
	f.BoolVar(&o.ReadOnly, prefix+"read-only", false, "refuse all changes in the console")
	f.BoolVar(&o.AllowAnonymous, prefix+"allow-anonymous", false, "serve the console beyond loopback without sign-in")
	f.StringArrayVar(&o.Hosts, prefix+"host", nil, "a host name by which browsers reach the console (repeatable)")
	f.StringVar(&o.TLSCert, prefix+"tls-cert", "", "a PEM file with the console's certificate chain, for HTTPS")
	f.StringVar(&o.TLSKey, prefix+"tls-key", "", "a PEM file with that certificate's key")
	f.StringVar(&o.ProxyURL, prefix+"proxy-url", "",
		"the https:// address of a proxy that provides TLS for the console; it may have a path")
	f.StringVar(&o.SchemaRegistry, prefix+"schema-registry", "", "the URL of a schema registry, to show Avro, Protobuf and JSON Schema records")
	f.StringVar(&o.RegistryConfig, prefix+"schema-registry-config", "", "a properties file with the schema registry's URL, credentials and TLS settings")
	f.StringVar(&o.Connect, prefix+"connect", "", "the URL of Kafka Connect, to show, pause and restart connectors")
	f.StringVar(&o.ConnectConfig, prefix+"connect-config", "",
		"a properties file with basic.auth.user.info and ssl.* for Kafka Connect")
	f.BoolVar(&o.RegistryWritable, prefix+"schema-registry-writable", false,
		"let viewers register schemas in a registry that is given by URL, with the console's credentials")
	addOIDCFlags(cmd, &o.OIDC, prefix+"oidc-")
	for _, name := range []string{"listen", "host", "proxy-url", "schema-registry", "connect"} {
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc(prefix+name, cobra.NoFileCompletions))
	}
}

func addOIDCFlags(cmd *cobra.Command, o *sso.Options, prefix string) {
	f := cmd.Flags()
	f.StringVar(&o.Issuer, prefix+"issuer", "", "the URL of an OpenID Connect provider, for single sign-on")
	f.StringVar(&o.ClientID, prefix+"client-id", "", "the console's client id at the provider")
	f.StringVar(&o.SecretFile, prefix+"client-secret-file", "",
		"a file with the client secret, instead of $"+sso.SecretVariable)
	f.StringVar(&o.CAFile, prefix+"ca", "", "a PEM file with the provider's certificate authority")
	f.StringSliceVar(&o.Scopes, prefix+"scopes", nil,
		"the scopes to request besides openid (default offline_access, if needed)")
	f.StringVar(&o.Audience, prefix+"audience", "", "the audience to request for access tokens")
	for _, name := range []string{"issuer", "client-id", "scopes", "audience"} {
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc(prefix+name, cobra.NoFileCompletions))
	}
}

// consoleFlags are those of weir server.
type consoleFlags struct {
	enabled bool
	options console.Options
}

func (c *consoleFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.enabled, "console", false, "also serve the web console, and print its address")
	addConsoleFlags(cmd, &c.options, "console-")
}

func (c *consoleFlags) check(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if strings.HasPrefix(f.Name, "console-") && !c.enabled {
			err = fmt.Errorf("--%s needs --console", f.Name)
		}
	})
	return err
}

// nodeConsole is the console of weir server. Its methods do nothing on nil, which stands for none.
type nodeConsole struct {
	server   *console.Server
	listener string
	logger   *slog.Logger
}

// listen binds the console's address before the node starts, so that a mistake does not cost a start and a shutdown.
func (c *consoleFlags) listen(static *config.Static, node *config.Node, logger *slog.Logger) (*nodeConsole, error) {
	if !c.enabled {
		return nil, nil
	}
	cluster, listener, err := console.ClusterOfNode(static, node, logger)
	if err != nil {
		return nil, err
	}
	c.options.Logger = logger
	server, err := console.Listen(c.options, cluster)
	if err != nil {
		return nil, err
	}
	return &nodeConsole{server: server, listener: listener, logger: logger}, nil
}

func (n *nodeConsole) start(advertised []image.Endpoint) {
	if n == nil {
		return
	}
	i := slices.IndexFunc(advertised, func(e image.Endpoint) bool { return e.Name == n.listener })
	n.server.Start(hostPort(advertised[i])) // the node outlives a failure of the console, which is logged
	n.logger.Info("serving the console", "listener", n.listener)
	printConsoleURL(n.server.URL())
}

func (n *nodeConsole) close() {
	if n == nil {
		return
	}
	if err := n.server.Close(); err != nil {
		n.logger.Warn("closing the console failed", "err", err)
	}
}
