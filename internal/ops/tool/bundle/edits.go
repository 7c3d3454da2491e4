package bundle

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/config"
)

// edits are an operator's changes of a bundle's settings, by key. A nil value stands for a removed line.
type edits map[string]*string

// editedBundle has the settings of a bundle as it was written, and as it is now.
type editedBundle struct {
	host             string
	written, current map[string]string
}

// findEdits returns the changes that all of the other bundles with a new node's main role share. It also returns the
// keys that were changed, but cannot be carried over because the bundles differ or the value is meant for one node.
func (f *folder) findEdits(n Node, others []Node) (shared edits, left []string, _ error) {
	own, err := f.layout.renderValues(n)
	if err != nil {
		return nil, nil, err
	}
	bundles, err := f.readBundles(slices.DeleteFunc(slices.Clone(others), func(other Node) bool {
		return n.Broker && !other.Broker || !n.Broker && !other.Controller
	}))
	if err != nil {
		return nil, nil, err
	}
	shared = edits{}
	for _, key := range listEditedKeys(bundles) {
		value, isSet := bundles[0].current[key]
		differs := func(b editedBundle) bool {
			isCommon := hasSameLine(b.current, bundles[0].current, key) && hasSameLine(b.written, own, key)
			return !isCommon || strings.Contains(value, b.host)
		}
		switch {
		case slices.ContainsFunc(bundles, differs):
			left = append(left, key)
		case isSet:
			shared[key] = &value
		default:
			shared[key] = nil
		}
	}
	return shared, left, nil
}

func hasSameLine(a, b map[string]string, key string) bool {
	first, isInA := a[key]
	second, isInB := b[key]
	return isInA == isInB && first == second
}

// listEditedKeys leaves out the keys for which the command has its own answer.
func listEditedKeys(bundles []editedBundle) []string {
	edited := map[string]bool{}
	for _, b := range bundles {
		for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(b.written)), maps.Keys(b.current)) {
			if !hasSameLine(b.written, b.current, key) {
				edited[key] = true
			}
		}
	}
	for _, key := range []string{"node.id", "broker.id", "process.roles", "broker.rack", controllersKey} {
		delete(edited, key)
	}
	return slices.Sorted(maps.Keys(edited))
}

// readBundles passes over a bundle that was deleted, as that of a removed node may be.
func (f *folder) readBundles(nodes []Node) (bundles []editedBundle, _ error) {
	for _, n := range nodes {
		name := filepath.Join(f.Dir, n.Host, settingsFile)
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		current, err := config.Properties(name, string(text))
		if err != nil {
			return nil, err
		}
		written, err := f.layout.renderValues(n)
		if err != nil {
			return nil, err
		}
		bundles = append(bundles, editedBundle{n.Host, written, current})
	}
	return bundles, nil
}

func (l *Layout) renderValues(n Node) (map[string]string, error) {
	text, err := l.renderSettings(n, nil)
	if err != nil {
		return nil, err
	}
	return config.Properties(settingsFile, string(text))
}

// carryEdits gives a new bundle the changes that the other bundles share. It returns the keys from findEdits.
// It does not check the values, since they may name files on the node's machine. The installation does that.
func (f *folder) carryEdits(n Node, others []Node) (carried, left []string, _ error) {
	shared, left, err := f.findEdits(n, others)
	if err != nil {
		return nil, nil, err
	}
	text, err := f.layout.renderSettings(n, shared)
	f.pending[filepath.Join(n.Host, settingsFile)] = text
	return slices.Sorted(maps.Keys(shared)), left, err
}
