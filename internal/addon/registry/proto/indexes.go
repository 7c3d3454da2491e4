package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// indexNode is a message that the stored text declares with the keyword "message", or the file. A record's indexes are
// a path in this tree. Compilers also count the messages that maps and groups imply.
type indexNode struct {
	message  protoreflect.MessageDescriptor
	children []*indexNode
}

func (u *unit) newIndexTree() *indexNode {
	// A file without types stands for its only public import.
	if len(u.file.MessageType)+len(u.file.EnumType) == 0 && len(u.public) == 1 {
		if imported := u.units[u.imports[u.public[0]]]; imported != nil {
			return imported.newIndexTree()
		}
	}
	return &indexNode{children: u.newIndexNodes(u.file.MessageType, u.descriptor.Messages())}
}

func (u *unit) newIndexNodes(parsed []*pb.DescriptorProto, linked protoreflect.MessageDescriptors) []*indexNode {
	var nodes []*indexNode
	for i, m := range parsed {
		if !u.implicit[m] {
			nodes = append(nodes, &indexNode{linked.Get(i), u.newIndexNodes(m.NestedType, linked.Get(i).Messages())})
		}
	}
	return nodes
}

// MessageAt returns the message that a record's indexes name, or nil. The others are those that a writer may have
// meant if it counted some of the implied messages too.
func (s *Schema) MessageAt(indexes []int) (
	declared protoreflect.MessageDescriptor, others []protoreflect.MessageDescriptor,
) {
	var visit func(n *indexNode, rest []int, exact bool)
	visit = func(n *indexNode, rest []int, exact bool) {
		switch {
		case len(rest) > 0:
			for i, child := range n.children {
				if i <= rest[0] && rest[0] <= child.message.Index() && !child.message.IsMapEntry() {
					visit(child, rest[1:], exact && i == rest[0])
				}
			}
		case exact:
			declared = n.message
		default:
			others = append(others, n.message)
		}
	}
	visit(s.root, indexes, true)
	return declared, others
}

// HasDoubtfulIndexes reports whether writers that count implied messages are likely, and would get other indexes. That
// is so for a text of Confluent's Go serializer, and for one that Weir c8268af may have printed from a descriptor.
func (s *Schema) HasDoubtfulIndexes() bool { return s.doubtful }

// hasGoLayout reports whether an empty line follows each statement that does not end its block.
func hasGoLayout(text string) bool {
	previous := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		ended := strings.HasSuffix(previous, ";") || strings.HasSuffix(previous, "}")
		if ended && line != "" && line != "}" {
			return false
		}
		previous = line
	}
	first, _, _ := strings.Cut(text, ";")
	return strings.HasPrefix(text[len(first):], ";\n\n") && strings.HasSuffix(text, "\n}\n")
}

// at returns the message that indexes name in the stored text, or nil.
func (n *indexNode) at(indexes []int) protoreflect.MessageDescriptor {
	for _, i := range indexes {
		if i >= len(n.children) || n.children[i].message.IsMapEntry() {
			return nil
		}
		n = n.children[i]
	}
	return n.message
}

// find returns the indexes of a message, or nil.
func (n *indexNode) find(m protoreflect.MessageDescriptor) []int {
	for i, child := range n.children {
		if child.message == m {
			return []int{i}
		}
		if rest := child.find(m); rest != nil {
			return append([]int{i}, rest...)
		}
	}
	return nil
}

func (s *Schema) chooseMessage(name string) (protoreflect.MessageDescriptor, []int, error) {
	if len(s.root.children) == 0 {
		return nil, nil, errors.New("the schema has no message")
	}
	if name == "" {
		return s.root.children[0].message, []int{0}, nil
	}
	m, err := s.FindMessage(name)
	if err != nil {
		return nil, nil, err
	}
	indexes := s.root.find(m)
	if indexes == nil || m.IsMapEntry() {
		return nil, nil, fmt.Errorf("%s is not one of the schema's own messages; the file has %s",
			m.FullName(), s.MessageNames())
	}
	return m, indexes, nil
}

// encodeIndexes writes a count and the indexes. A single zero stands for the file's first message.
func encodeIndexes(indexes []int) []byte {
	if slices.Equal(indexes, []int{0}) {
		return []byte{0}
	}
	out := binary.AppendVarint(nil, int64(len(indexes)))
	for _, index := range indexes {
		out = binary.AppendVarint(out, int64(index))
	}
	return out
}

func isEntry(m *pb.DescriptorProto) bool { return m.GetOptions().GetMapEntry() }

// allMessages yields a file's messages at every depth.
func allMessages(file *pb.FileDescriptorProto) iter.Seq[*pb.DescriptorProto] {
	return func(yield func(*pb.DescriptorProto) bool) {
		queue := slices.Clone(file.MessageType)
		for len(queue) > 0 {
			m := queue[0]
			if !yield(m) {
				return
			}
			queue = append(queue[1:], m.NestedType...)
		}
	}
}

// splitCounted separates the messages on which some record's index depends from their siblings.
func (u *unit) splitCounted(siblings []*pb.DescriptorProto) (counted, uncounted []*pb.DescriptorProto) {
	last := -1
	for i, m := range siblings {
		if !u.implicit[m] && !isEntry(m) {
			last = i
		}
	}
	for i, m := range siblings {
		if i <= last && !u.implicit[m] {
			counted = append(counted, m)
		} else {
			uncounted = append(uncounted, m)
		}
	}
	return counted, uncounted
}

// countsEntry reports whether writing m's entries as maps would change an index.
func (u *unit) countsEntry(m *pb.DescriptorProto) bool {
	counted, _ := u.splitCounted(m.NestedType)
	return slices.ContainsFunc(counted, isEntry)
}

func (u *unit) countsAnyEntry() bool {
	return slices.ContainsFunc(slices.Collect(allMessages(u.file)), u.countsEntry)
}

// hasUncountedPredecessor reports whether a compiler gives some message another index than the text does.
func (u *unit) hasUncountedPredecessor() bool {
	for m := range allMessages(u.file) {
		counted, _ := u.splitCounted(m.NestedType)
		if !slices.Equal(counted, m.NestedType[:len(counted)]) {
			return true
		}
	}
	return false
}

// moveEntriesLast puts the entries of maps after their siblings. With pad, empty messages keep the siblings' indexes.
func (u *unit) moveEntriesLast(siblings []*pb.DescriptorProto, pad bool) []*pb.DescriptorProto {
	var first []*pb.DescriptorProto
	counted, last := u.splitCounted(siblings)
	for _, m := range counted {
		if !isEntry(m) {
			first = append(first, m)
			continue
		}
		last = append(last, m)
		if pad {
			first = append(first, &pb.DescriptorProto{Name: new(m.GetName() + "_Placeholder")})
		}
	}
	return append(first, last...)
}

// orderByIndex moves the copies of implied messages after their siblings, for clients that count in a descriptor.
func (u *unit) orderByIndex(originals, copies []*pb.DescriptorProto) []*pb.DescriptorProto {
	var declared, implied []*pb.DescriptorProto
	for i, m := range copies {
		m.NestedType = u.orderByIndex(originals[i].NestedType, m.NestedType)
		if u.implicit[originals[i]] {
			implied = append(implied, m)
		} else {
			declared = append(declared, m)
		}
	}
	return append(declared, implied...)
}
