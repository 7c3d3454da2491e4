package image

import "weir/internal/common/protocol/uuid"

// IsCopy reports whether a topic's log is filled from a source outside the cluster: it is a mirror that has not ended,
// or is being restored from a backup. Clients cannot write to it, and its log start and settings follow the source.
// Old records may still arrive, and lost ones are copied again.
func (i *Image) IsCopy(topic string) bool { return !i.MirrorOf(topic).Writable() }

// IsCopyByID is IsCopy for a topic's id.
func (i *Image) IsCopyByID(topic uuid.UUID) bool { return !i.mirrors.Topic(topic).Writable() }

// IsOrWasCopy is like IsCopyByID, but stays true once clients write. Such a topic may be new and still have old
// records, at the offsets that they have at the source.
func (i *Image) IsOrWasCopy(topic uuid.UUID) bool { return i.mirrors.Topic(topic) != nil }
