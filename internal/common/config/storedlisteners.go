package config

import (
	"fmt"
	"slices"
	"strings"
)

// ListenerConflict is a listener whose stored protocol or address is not used.
type ListenerConflict struct {
	File   Listener
	Stored Listener
	// Unsafe is set if the file's protocol may admit clients that the stored one would refuse.
	Unsafe bool
}

func (c ListenerConflict) Error() string {
	if c.File.Protocol == c.Stored.Protocol {
		return fmt.Sprintf("listener %s is stored as %s, but keeps the address of the configuration file, %s", c.File.Name, c.Stored, c.File)
	}
	return fmt.Sprintf("listener %s is %s in the dynamic %s, but %s in the configuration file, and only the file can make this change",
		c.File.Name, c.Stored.Protocol, protocolMap, c.File.Protocol)
}

// ServedListeners returns the listeners that a node with this file should have open. Stored ones replace the file's, with these
// exceptions, which are also returned:
//   - Other nodes and clients learn a listener's protocol and address before the stored values are known.
//   - A stored map, written to add some other listener, must not undo security that the file has gained since.
func (e *Effective) ServedListeners(file *Node) (served []Listener, conflicts []ListenerConflict, err error) {
	if slices.Equal(e.List("listeners"), e.static.List("listeners")) && e.String(protocolMap) == e.static.String(protocolMap) {
		return slices.Clone(file.Listeners), nil, nil
	}
	stored, err := e.listening()
	if err != nil {
		return nil, nil, fmt.Errorf("the stored listeners or %s do not fit the configuration file; delete both in one request: %w", protocolMap, err)
	}
	enabled := e.static.Bool(KeyDynamicSecurity)
	for _, l := range stored.Listeners {
		if own := find(file.Listeners, l.Name); own != nil && *own != l {
			if file.publishes(l.Name) || !enabled || own.onlyAddsTo(l) {
				unsafe := enabled && own.Protocol != l.Protocol && !own.onlyAddsTo(l)
				conflicts, l = append(conflicts, ListenerConflict{File: *own, Stored: l, Unsafe: unsafe}), *own
			}
		}
		served = append(served, l)
	}
	return served, conflicts, nil
}

// publishes reports whether other nodes or clients learn of a listener, so that it cannot be removed while the node runs.
func (n *Node) publishes(listener string) bool {
	return n.isController(listener) || listener == n.InterBroker || find(n.Advertised, listener) != nil
}

// RestrictsListeners reports whether stored values close, move or may protect one of the file's listeners. If they do not, the
// file's listeners are safe to use when ServedListeners fails, as it does after the file has gained a listener.
func (e *Effective) RestrictsListeners(file *Node) bool {
	protocols, err := parseProtocolMap(e.asStatic())
	return err != nil || slices.ContainsFunc(file.Listeners, func(own Listener) bool {
		if p := protocols[own.Name]; p != "" && p != own.Protocol && !own.onlyAddsTo(Listener{Protocol: p}) {
			return true
		}
		kept := slices.ContainsFunc(e.List("listeners"), func(entry string) bool { return strings.EqualFold(entry, own.String()) })
		return !kept && !file.publishes(own.Name)
	})
}

// onlyAddsTo reports whether l's protocol has all the protection of other's, and more. Certificates and SASL admit different users.
func (l Listener) onlyAddsTo(other Listener) bool {
	return l.Protocol != other.Protocol && (other.Protocol == "PLAINTEXT" || other.Protocol == "SASL_PLAINTEXT" && l.Protocol == "SASL_SSL")
}

// serves reports whether a listener has its protocol already, so that a stored one which is not in use can be corrected.
func (e *Effective) serves(l Listener) bool {
	file, err := NewEffective(e.static, nil, nil).listening()
	if err != nil {
		return false
	}
	served, _, _ := e.ServedListeners(file) // none with an error
	now := find(served, l.Name)
	return now != nil && now.Protocol == l.Protocol
}

// CheckIgnoredSecurity returns an error if a stored TLS or SASL value of a listener is invalid, so that the file's would be used.
func (e *Effective) CheckIgnoredSecurity(listeners []Listener) error {
	for _, w := range e.ignored {
		k, prefix, known := BaseKey(w.Key)
		if !known || !k.Dynamic || !k.Honoured {
			continue
		}
		affects := func(l Listener) bool {
			return (prefix == "" || strings.EqualFold(prefix, l.Name)) &&
				(l.TLS() && strings.HasPrefix(k.Name, "ssl.") || l.SASL() && strings.HasPrefix(k.Name, "sasl."))
		}
		if k.Name == "listeners" || k.Name == protocolMap || slices.ContainsFunc(listeners, affects) {
			return fmt.Errorf("%s: %s", oneLine(w.Key), strings.TrimPrefix(w.Message, "dynamic broker config ignored: "))
		}
	}
	return nil
}
