package manager

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// restricted lets the rig fail the operations "list" and "get lease". Like S3, it hides missing objects from those who may not list.
type restricted struct{ *rig }

func (r restricted) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	if err := r.fault(ctx, "list"); err != nil {
		return err
	}
	return r.Store.List(ctx, prefix, visit)
}

func (r restricted) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	data, err := r.Store.Get(ctx, key, offset, length, buf)
	switch {
	case !strings.HasPrefix(key, archive.ClustersFolder):
		return data, err
	case err != nil:
		return nil, cmp.Or(r.fault(ctx, "list"), err)
	}
	return data, r.fault(ctx, "get lease")
}

func denyLeases(r *rig) {
	r.failStore(failing(store.ErrDenied, "list", "get lease", "put .lease", "put .probe"))
}

func (r *rig) leaseAs(cluster string, topic uuid.UUID) {
	r.check(r.o.Archive.PutLease(r.Context(), archive.Lease{Cluster: cluster, Broker: 2, Topics: []uuid.UUID{topic}, Renewed: time.Now()}))
}

// setOrigin also clears the lease that the rig wrote before. A real cluster has its origin from the start.
func (r *rig) setOrigin(origin image.Origin) {
	r.check(r.o.Archive.PutLease(r.Context(), archive.Lease{Cluster: r.o.ClusterID, Broker: r.o.NodeID}))
	r.replay(&records.ConfigRecord{ResourceType: image.ResourceBroker, Name: config.KeyAdoptedExport, Value: new(string(origin))})
}

func TestIdleBrokerRenewsItsLeaseWhileItHasSegments(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(1)
		r.pass(20 * time.Minute)
		leases, err := r.o.Archive.ReadLeases(r.Context())
		if err != nil || len(leases) != 1 || leases[0].Topics[0] != topicID || time.Since(leases[0].Renewed) > leaseRenewal {
			r.Fatalf("%+v, %v", leases, err)
		}
		r.check(r.replica.RaiseLogStart(0, 1))
		r.pass(time.Minute)
		if leases, err = r.o.Archive.ReadLeases(r.Context()); err != nil || len(leases) > 0 {
			r.Fatalf("%+v, %v", leases, err)
		}
	})
}

func TestObjectsOfARunningClusterAreKept(t *testing.T) {
	run(t, "", func(r *rig) {
		r.setOrigin(image.RestoreOrigin(metadataID))
		r.leaseAs(r.o.ClusterID, topicID)
		r.fill(2)
		r.check(r.replica.RaiseLogStart(0, 1))
		r.pass(time.Minute)
		r.failStore(failing(store.ErrUnreachable, "list"))
		r.pass(2 * archive.LeaseTerm)
		r.failStore(nil)
		if r.pass(leaseRenewal); r.objects() != 6 || !r.noticed(notice.RemoteDeleteFailed, "also uses") {
			r.Fatalf("%d objects, notices %v", r.objects(), r.notices.Notices())
		}
		r.pass(archive.LeaseTerm)
		r.want(1)
	})
}

func TestDeletionGoesOnWithoutAForeignLease(t *testing.T) {
	for name, prepare := range map[string]func(*rig){
		"another cluster's topic": func(r *rig) { r.leaseAs("other", uuid.UUID{9}) },
		"another broker":          func(r *rig) { r.leaseAs(r.o.ClusterID, topicID) },
		"restored, and no right to list": func(r *rig) {
			r.failStore(failing(store.ErrDenied, "list"))
			r.setOrigin(image.RestoreOrigin(metadataID))
		},
		"no right to list": func(r *rig) { r.failStore(failing(store.ErrDenied, "list")) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "", func(r *rig) {
				prepare(r)
				r.fill(2)
				r.check(r.replica.RaiseLogStart(0, 1))
				r.pass(time.Minute)
				r.want(1)
			})
		})
	}
}

func TestRehearsalOnlyReads(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.setOrigin(image.RehearsalOrigin(metadataID))
		r.failStore(func(_ context.Context, op string) error {
			if op == "delete" || strings.HasPrefix(op, "put") {
				r.Errorf("the store got a %s", op)
			}
			return nil
		})
		r.fill(1)
		r.check(r.replica.RaiseLogStart(0, 1))
		if r.pass(10 * time.Minute); r.objects() != 6 || !r.noticed(notice.RemoteCopyFailed, "--rehearse") || !r.noticed(notice.RemoteRehearsal, "") {
			r.Fatalf("%d objects, notices %v", r.objects(), r.notices.Notices())
		}
	})
}

func TestUploadsGoOnInALeasedStoreThatLostItsSegments(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.hide(topicID.String())
		if r.fill(1); r.objects() == 0 {
			r.Fatalf("notices %v", r.notices.Notices())
		}
	})
}

// The lease is old, as after an outage of the store, and its broker's clock is far ahead or behind.
func TestLeaseExpiresOnlyWhileItIsWatched(t *testing.T) {
	for _, skew := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		run(t, "", func(r *rig) {
			renew := func() {
				r.check(r.o.Archive.PutLease(r.Context(), archive.Lease{Cluster: "live", Topics: []uuid.UUID{topicID}, Renewed: time.Now().Add(skew)}))
			}
			r.fill(2)
			renew()
			r.pass(archive.LeaseTerm + time.Minute)
			r.check(r.replica.RaiseLogStart(0, 1))
			for range 4 {
				if r.pass(leaseRenewal); r.objects() != 6 {
					r.Fatalf("%d objects are left", r.objects())
				}
				renew()
			}
			r.pass(archive.LeaseTerm + leaseRenewal)
			r.want(1)
			if leases, err := r.o.Archive.ReadLeases(r.Context()); err != nil || len(leases) != 1 || leases[0].Cluster != r.o.ClusterID {
				r.Fatalf("%+v, %v", leases, err)
			}
		})
	}
}

func TestDenialHidesNoLease(t *testing.T) {
	for _, deny := range []func(*rig){
		func(r *rig) { r.failStore(failing(store.ErrDenied, "list")) },
		func(r *rig) { r.failStore(failing(store.ErrDenied, "get lease")) },
		denyLeases,
	} {
		run(t, "", func(r *rig) {
			r.fill(2)
			r.leaseAs("live", topicID)
			deny(r)
			r.check(r.replica.RaiseLogStart(0, 1))
			if r.pass(time.Minute); r.objects() != 6 || !r.noticed(notice.RemoteDeleteFailed, "cluster") {
				r.Fatalf("%d objects, notices %v", r.objects(), r.notices.Notices())
			}
		})
	}
}

func TestRightsToTopicsAloneAreEnoughButReported(t *testing.T) {
	run(t, "", func(r *rig) {
		denyLeases(r)
		r.fill(2)
		r.check(r.replica.RaiseLogStart(0, 1))
		r.pass(time.Minute)
		if r.want(1); !r.noticed(notice.RemoteLeaseFailing, "denies") {
			r.Fatalf("notices %v", r.notices.Notices())
		}
	})
}

func TestRestoredClusterUploadsNothingBesideItsRunningOriginal(t *testing.T) {
	run(t, "", func(r *rig) {
		r.setOrigin(image.RestoreOrigin(metadataID))
		r.leaseAs("original", topicID)
		r.pass(time.Minute)
		r.check(r.o.Archive.PutLease(r.Context(), archive.Lease{Cluster: "younger", Topics: []uuid.UUID{topicID}, Restored: time.Now(), Renewed: time.Now()}))
		r.fill(1)
		r.want(0)
		r.leaseAs("original", topicID)
		r.pass(time.Minute)
		r.others.last.Store(&leaseSurvey{restored: time.Now()}) // as after a restart
		r.fill(1)
		r.pass(archive.LeaseTerm - time.Minute)
		if r.want(0); !r.noticed(notice.RemoteCopyFailed, "original also uses") {
			r.Fatalf("notices %v", r.notices.Notices())
		}
		r.pass(3 * time.Minute)
		r.want(0, 1)
	})
}
