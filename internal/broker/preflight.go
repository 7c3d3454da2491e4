package broker

import (
	"weir/internal/api"
	"weir/internal/broker/authorizer"
	"weir/internal/broker/preflight"
	"weir/internal/coordinator/groups"
	"weir/internal/metadata/image"
	"weir/internal/storage/dirs"
)

// Preflight returns the reasons why a node could not start or join its cluster, given its stored metadata. It runs the checks
// of Start that need no lock, write or listener, and logs the same warnings.
func Preflight(o Options, img *image.Image) []error { return checkParts(newBroker(o).parts(), img) }

// CheckFiles returns the errors in a node's directories and in the key stores and login settings of each listener. It only reads.
func CheckFiles(o Options) []error {
	b := newBroker(o)
	return withoutNil(append([]error{b.checkDirs()}, b.security.CheckListeners()...))
}

// CheckBrokerLogin returns why a node cannot load its keys or login for the inter-broker listener. It only reads.
func CheckBrokerLogin(o Options) error { return errorOf(newBroker(o).peers.LoadBrokerLogin()) }

func (b *Broker) data() preflight.Data {
	return preflight.Data{Static: b.o.Static, Node: b.o.Node, FS: b.o.FS, Served: b.served(), Logger: b.logger}
}

func (b *Broker) checkDirs() error {
	n := b.o.Node
	return dirs.Check(dirs.Options{FS: b.o.FS, LogDirs: n.LogDirs, MetadataDir: n.MetadataDir, NodeID: n.NodeID, Logger: b.logger})
}

func errorOf[T any](_ T, err error) error { return err }

func (b *Broker) checkStorage(*image.Image) []error {
	return []error{b.checkDirs(), errorOf(b.fileConfig.Topic(nil))}
}

func (b *Broker) checkAuthorizer(*image.Image) []error {
	return []error{errorOf(authorizer.ReadPolicy(b.o.Static))}
}

func (b *Broker) checkCoordinators(*image.Image) []error {
	return []error{errorOf(groups.Options{}.WithSettings(b.o.Static, b.eff))}
}

func (b *Broker) checkHandlers(*image.Image) []error {
	if !b.o.Node.Broker {
		return nil
	}
	return []error{new(api.Node).Configure(b.o.Static, b.o.Node), errorOf(b.exporterOptions())}
}

func (b *Broker) checkStoredPlugins(img *image.Image) []error {
	return []error{b.security.CheckStoredPlugins(img)}
}

// checkSecurity loads the keys and login settings of every listener: first the file's, then the stored ones.
func (b *Broker) checkSecurity(img *image.Image) []error {
	if errs := b.security.CheckListeners(); len(errs) > 0 {
		return errs
	}
	if err := b.peers.LoadCredentials(); err != nil || !b.o.Node.Broker {
		return []error{err}
	}
	return b.security.CheckStored(img)
}
