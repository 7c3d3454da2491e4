package znodes

import (
	"slices"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// Voter is a member of the metadata quorum.
type Voter struct {
	ID           int32
	Endpoints    []image.Endpoint
	KRaftVersion int16
}

func (v Voter) equal(w Voter) bool {
	return v.ID == w.ID && v.KRaftVersion == w.KRaftVersion && slices.Equal(v.Endpoints, w.Endpoints)
}

// Tree is an image with the positions at which its znodes changed. It is immutable.
//
// A zxid is the end offset of the metadata log. An image does not record when its parts changed, so a znode's zxids are those of
// the image in which this node saw the change: never earlier than the change, and possibly later than on another node.
type Tree struct {
	clusterID  string
	fileChroot string
	chroot     string // empty for the root
	chrootSet  bool
	img        *image.Image
	voters     []Voter
	quotas     map[string]quotaZnode // by path
	stamps     *stamp                // of the chroot
	floor      mark                  // any znode may have changed until here
	aclZxid    int64                 // of the last change of ACLs
}

// mark is a position in the metadata log.
type mark struct {
	zxid   int64
	timeMs int64
}

// stamp says when a znode changed. A child without an entry has not changed since its parent was created.
type stamp struct {
	created  mark
	modified mark
	listed   int64
	children sorted.Map[string, *stamp]
}

func newStamp(at mark) *stamp { return &stamp{created: at, modified: at, listed: at.zxid} }

func (s *stamp) child(name string) *stamp {
	if c, ok := s.children.Get(name); ok {
		return c
	}
	return newStamp(s.created)
}

func (s *stamp) find(path string) *stamp {
	for _, name := range strings.Split(path, "/")[1:] {
		s = s.child(name)
	}
	return s
}

// record returns a copy of s with a change to the descendant that names lead to.
func (s *stamp) record(names []string, change changeType, at mark) *stamp {
	next := *s
	if len(names) == 0 {
		next.modified = at
		return &next
	}
	switch name := strings.Clone(names[0]); {
	case len(names) > 1 || change == modified:
		next.children = next.children.Set(name, s.child(name).record(names[1:], change, at))
	case change == deleted:
		next.children, next.listed = next.children.Delete(name), at.zxid
	case change == created:
		next.children, next.listed = next.children.Set(name, newStamp(at)), at.zxid
	case change == replaced:
		next.children = next.children.Set(name, newStamp(at))
	}
	return &next
}

// NewTree returns the tree of an empty log. The chroot is that of the file, or empty; a dynamic one takes precedence.
func NewTree(clusterID, chroot string) *Tree {
	t := &Tree{clusterID: clusterID, fileChroot: chroot, img: image.New(), stamps: newStamp(mark{})}
	t.resolveChroot()
	return t
}

func (t *Tree) resolveChroot() {
	path := t.img.Configs(image.ResourceBroker, "")[config.KeyZooKeeperChroot]
	if config.InvalidChroot(path) != "" {
		path = t.fileChroot
	}
	t.chroot, t.chrootSet = strings.TrimSuffix(path, "/"), path != ""
}

// Next returns the tree of the image that delta leads to. While the node is catching up, a delta spans states that clients
// may have seen on other nodes, so every znode counts as changed. The same holds for a snapshot.
func (t *Tree) Next(img *image.Image, delta *image.Delta, voters []Voter, catchingUp bool) *Tree {
	next := *t
	next.img, next.voters = img, voters
	next.resolveChroot()
	if delta.ClientQuotasChanged() {
		next.quotas = indexQuotas(img)
	}
	at := mark{next.Zxid(), img.TimestampMs}
	if catchingUp || delta.IsSnapshot() {
		next.floor = at
	}
	if !t.img.ACLs().Equal(img.ACLs()) {
		next.aclZxid = at.zxid
	}
	if next.chroot != t.chroot {
		next.stamps = newStamp(at)
		return &next
	}
	for _, c := range changes(t, &next, delta) {
		next.stamps = next.stamps.record(strings.Split(c.path, "/")[1:], c.change, at)
	}
	return &next
}

// Zxid is the position of the tree. It is the same on every node.
func (t *Tree) Zxid() int64 { return t.img.Offset + 1 }

// Image returns the image that the tree shows.
func (t *Tree) Image() *image.Image { return t.img }

func (t *Tree) parse(path string) node {
	path = strings.TrimSuffix(path, "/")
	if rest, ok := strings.CutPrefix(path, t.chroot); ok && (rest == "" || rest[0] == '/') {
		return parseBelow(rest)
	}
	if strings.HasPrefix(t.chroot, path+"/") {
		return node{kind: aboveChroot, path: path}
	}
	return node{}
}

// controller returns the broker that /controller names, or nil. Tools expect a broker there, and any broker passes their
// requests on to the active controller, so every node names the live broker with the lowest id.
func (t *Tree) controller() *image.Broker {
	for b := range t.img.Brokers() {
		if !b.Fenced {
			return b
		}
	}
	return nil
}

func (t *Tree) liveBroker(id int32) *image.Broker {
	if b, ok := t.img.Broker(id); ok && !b.Fenced {
		return b
	}
	return nil
}

func (t *Tree) voter(id int32) (Voter, bool) {
	i := slices.IndexFunc(t.voters, func(v Voter) bool { return v.ID == id })
	if i < 0 {
		return Voter{}, false
	}
	return t.voters[i], true
}

func (t *Tree) partition(topic string, id int32) *image.Partition {
	if top, ok := t.img.Topic(topic); ok {
		if p, ok := top.Partition(id); ok {
			return p
		}
	}
	return nil
}

func (t *Tree) reassigning() bool {
	for range t.img.Reassigning() {
		return true
	}
	return false
}

// quotaZnode is a znode at or below /config/users or /config/clients.
type quotaZnode struct {
	values   map[string]string
	children []string
}

// indexQuotas arranges the quotas by path, since the image cannot look them up by user.
func indexQuotas(img *image.Image) map[string]quotaZnode {
	index := map[string]quotaZnode{pathUserConfigs: {}, pathClientConfigs: {}}
	var add func(path string) quotaZnode
	add = func(path string) quotaZnode {
		if _, ok := index[path]; !ok {
			i := strings.LastIndexByte(path, '/')
			parent := add(path[:i])
			parent.children = append(parent.children, path[i+1:])
			index[path[:i]], index[path] = parent, quotaZnode{values: map[string]string{}}
		}
		return index[path]
	}
	for q := range img.ClientQuotas().All() {
		if path, ok := quotaPath(q.Entity); ok {
			add(path).values[q.Key] = formatQuota(q.Value)
		}
	}
	return index
}
