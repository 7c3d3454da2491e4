package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
)

// ClustersFolder holds the only objects that belong to no segment. No topic's folder can have this name.
const ClustersFolder = "weir-clusters/"

// LeaseTerm is how long a cluster counts as running after its last write to the store.
const LeaseTerm = 15 * time.Minute

const (
	leaseSuffix   = ".lease"
	leaseIndex    = "index"
	maxLeaseBytes = 16 << 20
)

// ErrLeasesDenied means that the credentials may neither list, read nor write ClustersFolder.
var ErrLeasesDenied = errors.New("the credentials have no rights to " + ClustersFolder)

// Lease says that a running broker uses the objects of some topics. Only that broker writes it, so the store needs no
// conditional writes. It names topics because unrelated clusters may share a prefix. It is never deleted, because it also
// tells a store that has lost its segments from a wrong one.
type Lease struct {
	Cluster string      `json:"cluster"`
	Broker  int32       `json:"broker"`
	Topics  []uuid.UUID `json:"topicIds"`
	// Restored is when a restored cluster first ran, and zero for any other.
	Restored time.Time `json:"restored,omitzero"`
	// Renewed is by the broker's clock, and Modified by the store's.
	Renewed  time.Time `json:"renewed"`
	Modified time.Time `json:"-"`
}

func (a *Archive) clusterFolder(cluster string) string {
	return a.o.Prefix + ClustersFolder + url.PathEscape(cluster) + "/"
}

func (a *Archive) leaseKey(cluster string, broker int32) string {
	return fmt.Sprintf("%s%d%s", a.clusterFolder(cluster), broker, leaseSuffix)
}

// PutLease replaces a broker's lease. Brokers that add theirs to the index at the same time may need another renewal for that.
func (a *Archive) PutLease(ctx context.Context, l Lease) error {
	text, err := json.Marshal(l)
	if err != nil {
		return err
	}
	key, folder := a.leaseKey(l.Cluster, l.Broker), a.o.Prefix+ClustersFolder
	if _, err := a.store.Put(ctx, key, bytes.NewReader(text)); err != nil {
		return err
	}
	names, err := a.readLeaseIndex(ctx)
	if name := strings.TrimPrefix(key, folder); err == nil && !slices.Contains(names, name) {
		_, err = a.store.Put(ctx, folder+leaseIndex, strings.NewReader(strings.Join(append(names, name), "\n")))
	}
	return err
}

// readLeaseIndex returns the names of the leases. It serves credentials that may not list, such as those of Aiven's plug-in.
func (a *Archive) readLeaseIndex(ctx context.Context) ([]string, error) {
	key := a.o.Prefix + ClustersFolder + leaseIndex
	text, err := a.store.Get(ctx, key, 0, maxLeaseBytes, nil)
	if errors.Is(err, store.ErrDenied) {
		// S3 denies them the read of a missing object. Only an object that exists shows whether they have the right.
		if _, err = a.store.Put(ctx, key+".probe", strings.NewReader("\n")); errors.Is(err, store.ErrDenied) {
			return nil, fmt.Errorf("%w: %w", ErrLeasesDenied, err)
		} else if err != nil {
			return nil, err
		}
		text, err = a.store.Get(ctx, key, 0, maxLeaseBytes, nil)
	}
	if errors.Is(err, store.ErrDenied) || errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrArchived) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

func (a *Archive) listLeases(ctx context.Context) (found []store.Object, err error) {
	folder := a.o.Prefix + ClustersFolder
	err = a.store.List(ctx, folder, func(o store.Object) error {
		if strings.HasSuffix(o.Key, leaseSuffix) {
			found = append(found, o)
		}
		return nil
	})
	if !errors.Is(err, store.ErrDenied) || len(found) > 0 {
		return found, err
	}
	names, err := a.readLeaseIndex(ctx)
	for _, name := range names {
		found = append(found, store.Object{Key: folder + name})
	}
	return found, err
}

// ReadLeases returns all leases that name a topic, including those that have expired.
func (a *Archive) ReadLeases(ctx context.Context) (leases []Lease, err error) {
	objects, err := a.listLeases(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		text, err := a.store.Get(ctx, o.Key, 0, maxLeaseBytes, nil)
		if errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrArchived) { // long expired
			continue
		} else if err != nil {
			return nil, err
		}
		var l Lease
		if err := json.Unmarshal(text, &l); err != nil {
			return nil, fmt.Errorf("%s: %w: it is not a lease; delete it if its broker no longer runs", o.Key, ErrCorrupt)
		}
		if l.Modified = cmp.Or(o.Modified, l.Renewed); len(l.Topics) > 0 {
			leases = append(leases, l)
		}
	}
	return leases, nil
}

// HasLease reports whether a broker has ever written a lease to this store.
func (a *Archive) HasLease(ctx context.Context, cluster string, broker int32) (bool, error) {
	found, err := a.exists(ctx, a.leaseKey(cluster, broker))
	if errors.Is(err, store.ErrDenied) { // S3 denies the read of a missing object to credentials that may not list
		return false, nil
	}
	return found, err
}
