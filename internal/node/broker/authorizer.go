package broker

import (
	"weir/internal/common/base/loggers"
	"weir/internal/node/broker/authorizer"
	"weir/internal/node/metadata/metalog"
)

func (b *Broker) openAuthorizer() error {
	policy, err := authorizer.ReadPolicy(b.o.Static)
	if err != nil {
		return err
	}
	b.authorizer = authorizer.New(authorizer.Options{
		Policy: policy, Image: b.image, CaughtUp: b.metalog.CaughtUp, Clock: b.clock, Logger: b.log(loggers.Authorizer),
	})
	if b.o.Node.Controller {
		meta := b.dirs.MetadataDir()
		if stored, err := metalog.Inspect(b.o.FS, meta.Path, meta.ID); err != nil {
			b.logger.Warn("cannot read the stored ACLs; only super.users are served until the quorum has a leader", "err", err)
		} else {
			b.authorizer.UseStored(stored.Image, stored.End.Offset, b.peers.Controllers().Security.Plaintext())
		}
	}
	b.quorum.Subscribe(b.authorizer)
	return nil
}
