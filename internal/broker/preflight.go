package broker

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"weir/internal/base/loggers"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/security/sasl/scram"
	"weir/internal/storage/dirs"
)

// Preflight returns the reasons why a node could not start or join its cluster, given its stored metadata. It runs the checks
// of Start that need no lock, write or listener, and logs the same warnings.
func Preflight(o Options, img *image.Image) []error {
	b := newUnstarted(o)
	s, n := o.Static, o.Node
	local := b.peekMetadata()
	errs := []error{
		b.checkTieredStorage(local.tiered),
		b.checkClusterState(local),
		b.checkDirs(),
		errorOf(config.NewEffective(s, nil, nil).Topic(nil)),
	}
	if s.Authorizer() {
		errs = append(errs, errorOf(readPolicy(s)))
	}
	if n.Broker {
		errs = append(errs, errorOf(offsetsCodec(s.Int("offsets.topic.compression.codec"))), errorOf(nearRacks(s)), b.checkStoredPlugins(img))
		errs = append(errs, errorOf(b.exporterOptions()))
	}
	errs = append(errs, b.checkSecurity(img)...)
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// CheckFiles returns the errors in a node's directories and in the key stores and login settings of each listener. It only reads.
func CheckFiles(o Options) []error {
	b := newUnstarted(o)
	return slices.DeleteFunc(append([]error{b.checkDirs()}, b.checkListeners()...), func(err error) bool { return err == nil })
}

func newUnstarted(o Options) *Broker {
	return &Broker{o: o, clock: o.Clock, logger: o.Loggers.Logger(loggers.Broker)}
}

func (b *Broker) checkDirs() error {
	n := b.o.Node
	return dirs.Check(dirs.Options{FS: b.o.FS, LogDirs: n.LogDirs, MetadataDir: n.MetadataDir, NodeID: n.NodeID, Logger: b.logger})
}

func errorOf[T any](_ T, err error) error { return err }

// checkListeners loads the keys and login settings that the file gives each listener.
func (b *Broker) checkListeners() []error {
	b.logins.prepare.Do(func() { b.logins.saltKey, b.logins.saltErr = scram.NewSaltKey("", "", rand.Reader) })
	b.logins.credentials.local.Store(new(localCredentials)) // no client logs in
	file := b.currentConfig()
	var errs []error
	for _, l := range b.o.Node.Listeners {
		if _, err := b.listenerSecurity(file, l); err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// checkSecurity loads the keys and login settings of every listener: first the file's, then the stored ones.
func (b *Broker) checkSecurity(img *image.Image) []error {
	errs := b.checkListeners()
	if len(errs) > 0 {
		return errs
	}
	if err := b.openPeerSecurity(); err != nil || !b.o.Node.Broker {
		return []error{err}
	}
	own := img.Configs(image.ResourceBroker, strconv.Itoa(int(b.o.Node.NodeID)))
	stored := config.NewEffective(b.o.Static, img.Configs(image.ResourceBroker, ""), own)
	b.updateTLS(stored)
	if err := b.checkStoredTLS(); err != nil {
		return []error{withRepairHint(err)}
	}
	for _, l := range b.o.Node.DataListeners() {
		if b.betweenNodes(l.Name) || maps.Equal(loginSettings(stored, l), b.logins.inUse[l.Name]) {
			continue
		}
		if _, err := b.listenerSecurity(stored, l); err != nil {
			errs = append(errs, withRepairHint(fmt.Errorf("dynamic configuration of %w", err)))
		}
	}
	return errs
}
