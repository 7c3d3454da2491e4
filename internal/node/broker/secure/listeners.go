package secure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/config"
	"weir/internal/common/security/sasl"
	"weir/internal/node/network"
)

// openListener is what a listener was last built with.
type openListener struct {
	config.Listener
	login    map[string]string // its loginSettings
	security network.Security
}

type openListeners struct {
	mu         sync.Mutex
	byName     map[string]openListener
	mechanisms grants[mechanismSettings]
}

func (o *openListeners) get(name string) openListener {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byName[name]
}

func (o *openListeners) all() []openListener {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.byName))
}

func (o *openListeners) set(l openListener) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byName == nil {
		o.byName = map[string]openListener{}
	}
	o.byName[l.Name] = l
}

func (o *openListeners) remove(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.byName, name)
}

// SecurityOf returns the encryption and authentication of an open listener.
func (sec *Security) SecurityOf(listener string) (network.Security, bool) {
	l := sec.open.get(listener)
	return l.security, l.Name != ""
}

// ClientListeners returns the name and security of each open listener for clients. They are sorted by name, so that all brokers agree.
func (sec *Security) ClientListeners() (out []network.Listener) {
	for _, l := range sec.open.all() {
		if !slices.Contains(sec.o.Node.ControllerListeners, l.Name) {
			out = append(out, network.Listener{Name: l.Name, Security: l.security})
		}
	}
	slices.SortFunc(out, func(a, b network.Listener) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// pollLogins lets the mechanisms in use reload their keys.
func (sec *Security) pollLogins(ctx context.Context) {
	for _, l := range sec.open.all() {
		for _, m := range l.security.Mechanisms {
			if p, ok := m.(sasl.Poller); ok {
				p.Poll(ctx)
			}
		}
	}
}

// clientListeners returns the listeners for clients that should be open under a configuration.
func (sec *Security) clientListeners(c *config.Effective) ([]config.Listener, error) {
	served, _, err := c.ServedListeners(sec.o.Node)
	return slices.DeleteFunc(served, func(l config.Listener) bool { return slices.Contains(sec.o.Node.ControllerListeners, l.Name) }), err
}

// canStayOpen reports whether the open listener of that name can stay as l. As in Kafka, a name keeps its address while the node serves.
func (sec *Security) canStayOpen(l config.Listener) bool {
	open := sec.open.get(l.Name)
	return open.Listener == l || sec.logins.final && open.Protocol == l.Protocol
}

// servedListeners returns the listeners of both roles under a configuration, or the open ones if that is invalid.
func (sec *Security) servedListeners(c *config.Effective) []config.Listener {
	served, _, err := c.ServedListeners(sec.o.Node) // relisten reports the error
	for _, l := range sec.open.all() {
		if _, listed := findListener(served, l.Name); !listed && (err != nil || sec.betweenNodes(l.Name)) {
			served = append(served, l.Listener)
		}
	}
	return served
}

// checkStoredListeners refuses stored values that cannot be used, if the file's would then decide who is admitted.
func (sec *Security) checkStoredListeners(c *config.Effective) error {
	if !sec.o.Static.Bool(config.KeyDynamicSecurity) {
		return nil
	}
	errs := []error{c.CheckIgnoredSecurity(sec.servedListeners(c))}
	_, conflicts, err := c.ServedListeners(sec.o.Node)
	if err != nil && c.RestrictsListeners(sec.o.Node) { // otherwise relisten reports the error
		errs = append(errs, err)
	}
	for _, conflict := range conflicts {
		if conflict.Unsafe {
			errs = append(errs, conflict)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("dynamic configuration: %w", err)
	}
	return nil
}

// validateProtocols refuses a change that stores a protocol which would not be used.
func (sec *Security) validateProtocols(next *config.Effective) error {
	// ValidateOwn has refused a change that causes an error, and an earlier error has no conflicts.
	_, before, _ := sec.o.Config().ServedListeners(sec.o.Node)
	_, after, _ := next.ServedListeners(sec.o.Node)
	for _, c := range after {
		known := func(old config.ListenerConflict) bool {
			return old.File == c.File && old.Stored.Protocol == c.Stored.Protocol
		}
		if c.File.Protocol != c.Stored.Protocol && !slices.ContainsFunc(before, known) {
			return refuseReconfiguration(c.Error())
		}
	}
	return nil
}

// warnOfListenerChanges logs stored protocols and addresses that are not in use.
func (sec *Security) warnOfListenerChanges(c *config.Effective, warn func(key, value, why string)) {
	served, conflicts, _ := c.ServedListeners(sec.o.Node) // relisten reports the error
	for _, conflict := range conflicts {
		warn("listeners: "+conflict.File.Name, conflict.Error(), conflict.Error())
	}
	for _, l := range served {
		if open := sec.open.get(l.Name); open.Name != "" && open.Listener != l && sec.logins.final && !sec.betweenNodes(l.Name) {
			warn("listeners: "+l.Name, l.String(), "the listener keeps its address until the broker restarts")
		}
	}
}
