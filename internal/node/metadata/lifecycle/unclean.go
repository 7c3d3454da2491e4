package lifecycle

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// UncleanWithdrawn is logged after a WithdrawUncleanRequest.
const UncleanWithdrawn = "removed the cluster's " + config.KeyUnclean + "=true, which came from another broker file: this broker's file lacks it"

// UncleanIsFromFiles reports whether the cluster's stored settings hold a permission that a ZooKeeper-era broker's file gave.
// A stored false is an operator's, and removing it could uncover a true in the controllers' file.
func UncleanIsFromFiles(stored map[string]string) bool {
	_, marked := stored[config.KeyUncleanFromFiles]
	value, set := stored[config.KeyUnclean]
	return marked && (!set || config.IsTrue(value))
}

// WithdrawUncleanRequest removes that permission.
func WithdrawUncleanRequest() *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: config.KeyUnclean, Op: kmsg.IncrementalAlterConfigOpDelete},
			{Name: config.KeyUncleanFromFiles, Op: kmsg.IncrementalAlterConfigOpDelete},
		},
	}}}
}

// WithdrawUnclean sends that request if this running broker's file disagrees with the permission. It covers the brokers that could
// not do so before they registered: those that started together with the first one, or do not join over a plaintext listener.
func (l *Lifecycle) WithdrawUnclean(ctx context.Context, s *config.Static) error {
	if !UncleanIsFromFiles(l.o.Images.Image().Configs(image.ResourceBroker, "")) || l.Phase() != Running || s.AsksForUncleanElections() {
		return nil
	}
	res, err := l.o.Controller.Do(ctx, WithdrawUncleanRequest())
	if err != nil {
		return err
	}
	for _, r := range res.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
	}
	if err == nil {
		l.o.Logger.Warn(UncleanWithdrawn)
	}
	return err
}
