package convert

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strings"
)

// Node is a znode. One that Selection does not select has only its name in its parent.
type Node struct {
	Data       []byte
	Version    int32 // of the data
	Created    int64 // zxid
	ChildZxid  int64 // of the last change of the list of children
	ModifiedMs int64
	Children   map[string]*Node
}

// find returns nil if the znode does not exist. Like the other methods it accepts a nil Node.
func (n *Node) find(names ...string) *Node {
	for _, name := range names {
		if n == nil {
			break
		}
		n = n.Children[name]
	}
	return n
}

func (n *Node) names() []string {
	if n == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(n.Children))
}

func (n *Node) all() iter.Seq2[string, *Node] {
	return func(yield func(string, *Node) bool) {
		for _, name := range n.names() {
			if !yield(name, n.Children[name]) {
				return
			}
		}
	}
}

func (n *Node) isEmpty() bool { return n == nil || len(n.Data) == 0 }

// Changed returns the path of a znode that differs between two readings of a tree.
func Changed(a, b *Node) (path string, changed bool) {
	if !bytes.Equal(a.Data, b.Data) || a.Version != b.Version || a.Created != b.Created || !slices.Equal(a.names(), b.names()) {
		return "/", true
	}
	for name, child := range a.all() {
		if below, changed := Changed(child, b.Children[name]); changed {
			return strings.TrimSuffix("/"+name+below, "/"), true
		}
	}
	return "/", a.ChildZxid != b.ChildZxid
}

// Selection says which children of a znode the conversion needs. The key * stands for every name. A child with a nil
// Selection is known, but only its name matters.
type Selection map[string]Selection

// Child returns nil if the child need not be read.
func (s Selection) Child(name string) Selection {
	child, _ := s.lookup(name)
	return child
}

func (s Selection) lookup(name string) (child Selection, known bool) {
	if child, known = s[name]; !known {
		child, known = s["*"]
	}
	return child, known
}

// Needed returns the selection for a cluster's chroot.
func Needed() Selection {
	leaf, names := Selection{}, Selection{"*": nil}
	leaves := Selection{"*": leaf}
	return Selection{
		"admin": {"delete_topics": names, "reassign_partitions": leaf, "preferred_replica_election": nil},
		"brokers": {
			"ids": names, "seqid": nil,
			"topics": {"*": {"partitions": {"*": {"state": leaf}}}},
		},
		"cluster": {"id": leaf},
		"config": {
			"topics": leaves, "brokers": leaves, "clients": leaves, "ips": leaves, "users": {"*": {"clients": leaves}},
			"changes": nil, "client-metrics": leaf, "groups": leaf,
		},
		"consumers":                  {"*": {"offsets": {"*": leaves}, "ids": names, "owners": nil}},
		"controller":                 leaf,
		"controller_epoch":           leaf,
		"delegation_token":           {"tokens": leaves, "token_changes": nil},
		"feature":                    leaf,
		"isr_change_notification":    nil,
		"kafka-acl":                  {"*": leaves},
		"kafka-acl-changes":          nil,
		"kafka-acl-extended":         {"prefixed": {"*": leaves}},
		"kafka-acl-extended-changes": nil,
		"latest_producer_id_block":   leaf,
		"log_dir_event_notification": nil,
		"migration":                  leaf,
		"zookeeper":                  nil,
	}
}

// checkLayout reports the znodes that Apache Kafka does not write, and finds the time of the last change.
func (c *converter) checkLayout(n *Node, s Selection, path string) {
	c.export.TimestampMs = max(c.export.TimestampMs, n.ModifiedMs)
	for name, child := range n.all() {
		switch below, known := s.lookup(name); {
		case below != nil:
			c.checkLayout(child, below, path+"/"+name)
		case known:
		case path == "":
			c.result.Foreign = append(c.result.Foreign, c.export.Chroot+"/"+name)
		case strings.HasPrefix(path, "/kafka-acl") && c.export.WithoutACLs:
		case strings.HasPrefix(path, "/kafka-acl"):
			// A resource name with a slash ends up here. Kafka enforces its ACLs only until the broker restarts.
			c.refuseACL(path+"/"+name, "Kafka does not load ACLs from this path")
		default:
			c.report(Risk, "znodes that are not Apache Kafka's", path+"/"+name, "they are left out; a program that uses them still needs ZooKeeper")
		}
	}
}
