package broker

import (
	"weir/internal/common/protocol/records"
	"weir/internal/node/api"
	"weir/internal/node/broker/authorizer"
	"weir/internal/node/broker/observe"
	"weir/internal/node/broker/preflight"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/dirs"
)

// Depth says how much of a node's machine a check may read. Each includes those before it.
type Depth int

const (
	// CheckSettings reads no file.
	CheckSettings Depth = iota
	// CheckKeys loads the key stores and logins, and tries those between nodes.
	CheckKeys
	// CheckUnformatted takes users and ACLs from the metadata directory, which may be empty.
	CheckUnformatted
	// CheckData requires directories on which the node can start.
	CheckData
)

// Scope is what a check looks at.
type Scope struct {
	Depth Depth
	// Offline leaves out the keys of an OAuth identity provider, which take long to fetch if it is down.
	Offline bool
	// Metadata, if not nil, stands in for the node's metadata log.
	Metadata *image.Image
	// Scram are the users with which an empty metadata directory is about to be formatted.
	Scram []records.UserScramCredentialRecord
}

// Verdict is the result of Check.
type Verdict struct {
	Errors    []error  // why the node would not start
	Risks     []error  // why a cluster of such nodes would not serve, now or after a restart
	Unchecked []string // what only a running cluster can show
	// WrongHosts are the advertised hosts that certificates do not cover. They are no risk, because clients may skip
	// that check, or reach a proxy with its own certificate.
	WrongHosts []error
}

// Check runs the checks of every part of Start, and logs their warnings. It takes no lock, writes nothing and contacts no node.
func Check(o Options, scope Scope) (v Verdict) {
	b := newBroker(o)
	defer b.cancel()
	if scope.Depth == CheckData && scope.Metadata == nil {
		var err error
		if scope.Metadata, err = b.data().ReadImage(); err != nil {
			v.Errors = append(v.Errors, err)
		} else if scope.Metadata != nil {
			lines := observe.LineReporter{Logger: b.logger, Static: o.Static, Node: o.Node}
			lines.Compare(scope.Metadata)
		}
	}
	if v.Errors = append(v.Errors, checkParts(b.parts(), scope)...); len(v.Errors) == 0 && scope.Depth >= CheckKeys {
		b.rehearse(scope, &v)
	}
	return v
}

// CheckBrokerLogin returns why a node cannot load its keys or login for the inter-broker listener. It only reads.
func CheckBrokerLogin(o Options) error { return errorOf(newBroker(o).peers.LoadBrokerLogin()) }

func (b *Broker) data() preflight.Data {
	return preflight.Data{Static: b.o.Static, Node: b.o.Node, FS: b.o.FS, Served: b.served(), Logger: b.logger}
}

func (b *Broker) checkData(s Scope) []error {
	if s.Depth < CheckData {
		return nil
	}
	n := b.o.Node
	o := dirs.Options{FS: b.o.FS, LogDirs: n.LogDirs, MetadataDir: n.MetadataDir, NodeID: n.NodeID, Logger: b.logger}
	return append(b.data().Check(), dirs.Check(o))
}

func errorOf[T any](_ T, err error) error { return err }

func (b *Broker) checkStorage(Scope) []error {
	return []error{errorOf(b.fileConfig.Topic(nil))}
}

func (b *Broker) checkAuthorizer(Scope) []error {
	return []error{errorOf(authorizer.ReadPolicy(b.o.Static))}
}

func (b *Broker) checkCoordinators(Scope) []error {
	return []error{errorOf(groupruntime.Options{}.WithSettings(b.o.Static, b.eff))}
}

func (b *Broker) checkHandlers(s Scope) []error {
	if !b.o.Node.Broker {
		return nil
	}
	errs := []error{new(api.Node).Configure(b.o.Static, b.o.Node)}
	if s.Depth >= CheckKeys {
		errs = append(errs, errorOf(b.exporterOptions()))
	}
	return errs
}

func (b *Broker) checkStoredPlugins(s Scope) []error {
	if s.Metadata == nil {
		return nil
	}
	return []error{b.security.CheckStoredPlugins(s.Metadata)}
}

// checkSecurity loads the keys and login settings of every listener: first the file's, then the stored ones.
func (b *Broker) checkSecurity(s Scope) []error {
	if s.Depth < CheckKeys {
		return nil
	}
	if errs := b.security.CheckListeners(s.Offline); len(errs) > 0 {
		return errs
	}
	if err := b.peers.LoadCredentials(); err != nil || !b.o.Node.Broker || s.Metadata == nil {
		return []error{err}
	}
	return b.security.CheckStored(s.Metadata)
}
