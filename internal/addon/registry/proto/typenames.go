package proto

// TypeNames returns the full names of the messages that a record's indexes can name.
func (s *Schema) TypeNames() []string { return s.root.appendNames(nil) }

func (n *indexNode) appendNames(names []string) []string {
	for _, child := range n.children {
		if !child.message.IsMapEntry() {
			names = child.appendNames(append(names, string(child.message.FullName())))
		}
	}
	return names
}
