package records

import (
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	placeTimeout   = 20 * time.Second
	placeRetryTime = 5 * time.Second
)

func hashField(r *web.Request) g.Node {
	field := ui.Field{Label: "Key hash", Name: "partitioner", Value: r.Value("partitioner")}
	return ui.Select(field, ui.Option{Label: "As in the topic"},
		ui.Option{Value: string(keyed.Murmur2), Label: "murmur2 (Java)"},
		ui.Option{Value: string(keyed.CRC32), Label: "crc32 (librdkafka)"},
		ui.Option{Value: string(keyed.FNV1a), Label: "fnv1a (Sarama, kafka-go)"},
		ui.Option{Value: string(keyed.FNV1aReference), Label: string(keyed.FNV1aReference)})
}

// choosePartitions returns one partition, or for a tombstone all that hold its key.
func (a *area) choosePartitions(r *web.Request, t *topics.Topic, rec *kgo.Record) ([]int32, error) {
	chosen, keyHash, isOriginal := strings.Cut(strings.TrimSpace(r.Value("partition")), originalMark)
	isTombstone := rec.Key != nil && rec.Value == nil
	switch {
	case len(t.Partitions) == 0:
		return nil, web.NotFound("Topic %s has no partitions yet.", t.Name)
	case chosen != "" && (!isOriginal || keyHash == hashKey(rec.Key) && !isTombstone):
		p, err := t.Partition(chosen)
		if err != nil {
			return nil, web.Invalid("%v", err)
		}
		return []int32{p.ID}, nil
	case rec.Key != nil:
		return a.placeKey(r, t, rec)
	}
	return []int32{int32(rand.N(len(t.Partitions)))}, nil
}

func (a *area) placeKey(r *web.Request, t *topics.Topic, rec *kgo.Record) ([]int32, error) {
	hash, err := keyed.ParseHash(r.Value("partitioner"))
	if err != nil || hash == keyed.Random {
		return nil, web.Invalid("There is no key hash %.40q.", r.Value("partitioner"))
	}
	rd := a.newReader(r, t, placeRetryTime)
	rd.Committed = false
	placer := keyed.Placer{
		Reader: rd.Reader, MayRead: mayRead(r, t), Hash: hash, SkipsSearch: hash != "", OnlyKey: rec.Key,
	}
	limited, cancel := r.WithTimeout(placeTimeout)
	defer cancel()
	partitions := make([]int32, 1)
	if rec.Value == nil {
		partitions, err = placeTombstone(limited, &placer, rec.Key)
	} else {
		partitions[0], err = placer.Place(limited.Ctx, rec.Key)
	}
	_, isMiss := errors.AsType[keyed.FormError](err)
	switch _, isUnknown := errors.AsType[*keyed.UnknownError](err); {
	case isMiss:
		return nil, web.Invalid("Choose the key's schema and version, or a key hash to write it anyway: %v.", err)
	case isUnknown:
		return nil, web.Invalid("Choose a key hash or a partition, because %v.", err)
	case err != nil && limited.Ctx.Err() != nil:
		return nil, web.Invalid("The partitions that hold the key were not found within %s. "+
			"Use weir produce, which has no such limit, or choose a key hash or a partition.",
			ui.Duration(placeTimeout))
	}
	return partitions, rd.explain(err)
}

func placeTombstone(r *web.Request, placer *keyed.Placer, key []byte) ([]int32, error) {
	isEncoded := r.Value(keyPart.field("format")) == schemaFormat
	origin := keyed.FindOrigin(isEncoded, strings.TrimSpace(r.Value(keyPart.field("version"))) != "")
	if err := placer.CheckForm(r.Ctx, key, origin); err != nil {
		return nil, err
	}
	return placer.PlaceTombstone(r.Ctx, key)
}

func formatPartitions(partitions []int32) string {
	var ids []string
	for _, p := range partitions {
		ids = append(ids, ui.ID(p))
	}
	return strings.Join(ids, ", ")
}
