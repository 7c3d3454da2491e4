package archive

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
)

// CheckKeyPair fails if a cluster uses another key pair under the name of the active one. The first call records the
// pair's fingerprint, unless the cluster's earlier uploads contradict it.
func (a *Archive) CheckKeyPair(ctx context.Context, cluster string, earlier func() []*tier.Segment) error {
	if a.o.Keys == nil {
		return nil
	}
	key, own := a.clusterFolder(cluster)+url.PathEscape(a.o.Keys.Active)+".fingerprint", a.o.Keys.Fingerprint()
	stored, err := a.store.Get(ctx, key, 0, int64(len(own)), nil)
	switch {
	// S3 denies the read of a missing object to credentials that may not list.
	case errors.Is(err, store.ErrNotFound), errors.Is(err, store.ErrDenied), errors.Is(err, store.ErrArchived):
		if err = a.checkDecrypts(ctx, earlier()); err == nil {
			_, err = a.store.Put(ctx, key, strings.NewReader(own))
			if errors.Is(err, store.ErrDenied) { // the rights may cover only the topics' folders; then each call checks the uploads
				return nil
			}
		}
	case err == nil && string(stored) != own:
		err = fmt.Errorf("%w %q, according to %s", layout.ErrOtherKey, a.o.Keys.Active, key)
	}
	if errors.Is(err, layout.ErrOtherKey) {
		return fmt.Errorf("%w; give all brokers the same key files, and a new pair a new name", err)
	}
	return err
}

// checkDecrypts fails if the segments that name the active key pair were all encrypted with another one.
func (a *Archive) checkDecrypts(ctx context.Context, segments []*tier.Segment) (mismatch error) {
	active := a.o.Keys.Only(a.o.Keys.Active)
	for _, s := range segments {
		switch r, err := a.open(ctx, s, active); {
		case err == nil && r.cipher != nil:
			return nil
		case errors.Is(err, layout.ErrOtherKey):
			mismatch = err
		case err == nil, IsUnreadable(err), errors.Is(err, store.ErrArchived): // shows nothing about this pair
		default:
			return err
		}
	}
	return mismatch
}
