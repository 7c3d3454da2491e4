package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"weir/internal/protocol/uuid"
	"weir/internal/tier/store"
)

// ClustersFolder holds the only objects that belong to no segment. No topic's folder can have this name.
const ClustersFolder = "weir-clusters/"

// LeaseTerm is how long a cluster counts as running after its last write to the store.
const LeaseTerm = 15 * time.Minute

const (
	leaseSuffix   = ".lease"
	maxLeaseBytes = 16 << 20
)

// Lease says that a running broker uses the objects of some topics. Only that broker writes it, so the store needs no
// conditional writes. It names topics because unrelated clusters may share a prefix.
type Lease struct {
	Cluster string      `json:"cluster"`
	Broker  int32       `json:"broker"`
	Topics  []uuid.UUID `json:"topicIds"`
	// Renewed is by the broker's clock, and Modified by the store's.
	Renewed  time.Time `json:"renewed"`
	Modified time.Time `json:"-"`
}

func (a *Archive) clusterFolder(cluster string) string {
	return a.o.Prefix + ClustersFolder + url.PathEscape(cluster) + "/"
}

// PutLease replaces a broker's lease, or removes it if it names no topic.
func (a *Archive) PutLease(ctx context.Context, l Lease) error {
	key := fmt.Sprintf("%s%d%s", a.clusterFolder(l.Cluster), l.Broker, leaseSuffix)
	if len(l.Topics) == 0 {
		return a.store.Delete(ctx, key)
	}
	// Some servers create a missing bucket on a write, which would hide a wrong name.
	if err := a.Probe(ctx); err != nil && !errors.Is(err, store.ErrDenied) {
		return err
	}
	text, err := json.Marshal(l)
	if err == nil {
		_, err = a.store.Put(ctx, key, bytes.NewReader(text))
	}
	return err
}

// ReadLeases returns the leases of all clusters but one, including those that have expired.
func (a *Archive) ReadLeases(ctx context.Context, except string) (leases []Lease, err error) {
	err = a.store.List(ctx, a.o.Prefix+ClustersFolder, func(o store.Object) error {
		if !strings.HasSuffix(o.Key, leaseSuffix) || strings.HasPrefix(o.Key, a.clusterFolder(except)) {
			return nil
		}
		text, err := a.store.Get(ctx, o.Key, 0, maxLeaseBytes)
		if errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrArchived) { // given up, or long expired
			return nil
		} else if err != nil {
			return err
		}
		l := Lease{Modified: o.Modified}
		if err := json.Unmarshal(text, &l); err != nil {
			return fmt.Errorf("%s: %w: it is not a lease; delete it if its broker no longer runs", o.Key, ErrCorrupt)
		}
		leases = append(leases, l)
		return nil
	})
	return leases, err
}

func (a *Archive) markerKey(cluster string, broker int32) string {
	return fmt.Sprintf("%s%s%s.%d.marker", a.o.Prefix, ClustersFolder, url.PathEscape(cluster), broker)
}

// PutMarker records that a broker has uploaded to this store. That tells a store that has lost its segments from a wrong one.
func (a *Archive) PutMarker(ctx context.Context, cluster string, broker int32) error {
	_, err := a.store.Put(ctx, a.markerKey(cluster, broker), strings.NewReader("\n"))
	return err
}

// HasMarker reports whether the store holds a broker's marker.
func (a *Archive) HasMarker(ctx context.Context, cluster string, broker int32) (bool, error) {
	found, err := a.exists(ctx, a.markerKey(cluster, broker))
	if errors.Is(err, store.ErrDenied) { // S3 denies the read of a missing object to credentials that may not list
		return false, nil
	}
	return found, err
}
