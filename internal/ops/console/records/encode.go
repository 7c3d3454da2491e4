package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/web"
)

// schemaFormat is the form's format for JSON that a schema encodes.
const schemaFormat = "schema"

// Both timeouts leave a request the time to show its form again.
const (
	lookupTimeout = 3 * time.Second // of optional lookups, which must not keep raw records from being written
	encodeTimeout = 8 * time.Second
)

// encoders has an entry for each part that a schema encodes.
type encoders map[part]*schemas.Encoder

func (a *area) loadEncoders(r *web.Request, entered *kgo.Record) (encoders, error) {
	r, cancel := r.WithTimeout(encodeTimeout)
	defer cancel()
	found := encoders{}
	for _, p := range bothParts() {
		if r.Value(p.field("format")) != schemaFormat || p.of(entered) == nil {
			continue
		}
		choice, err := parseChoice(r, entered.Topic, p)
		if err != nil {
			return nil, err
		}
		if choice.Subject != p.subject(entered.Topic) { // a producer may read its topic's subjects
			if err := a.registry.CheckRead(r, choice.Subject); err != nil {
				return nil, err
			}
		}
		registry, err := a.registry.Open(r)
		if err != nil {
			return nil, explainMissingSchema(p, schemas.Explain(err))
		}
		found[p], err = schemas.NewEncoder(r.Ctx, registry, choice)
		if err != nil {
			return nil, explainMissingSchema(p, err)
		}
	}
	return found, nil
}

func parseChoice(r *web.Request, topic string, p part) (schemas.Choice, error) {
	if strings.EqualFold(strings.TrimSpace(r.Value(p.field("version"))), "latest") {
		r.Form.Del(p.field("version"))
	}
	version, err := r.Int(p.field("version"), 0, 1, math.MaxInt32)
	return schemas.Choice{
		Subject: cmp.Or(strings.TrimSpace(r.Value(p.field("subject"))), p.subject(topic)),
		Version: int(version),
		Message: strings.TrimSpace(r.Value(p.field("message"))),
	}, err
}

// explainMissingSchema drops the error's type, for which the page would blame the cluster.
func explainMissingSchema(p part, err error) error {
	text := fmt.Sprintf("Cannot load the schema of the %s: %v\nThe formats Text and Hex need no schema.", p, err)
	if errors.Is(err, schemas.ErrUnavailable) {
		return errors.New(text)
	}
	return web.Invalid("%s", text)
}

// encode returns the record to write, and leaves the entered one as it is.
func (e encoders) encode(entered *kgo.Record) (*kgo.Record, error) {
	rec := &kgo.Record{Topic: entered.Topic, Key: entered.Key, Value: entered.Value}
	rec.Headers = slices.Clone(entered.Headers)
	if err := schemas.EncodeRecord(rec, e[keyPart], e[valuePart]); err != nil {
		return nil, web.Invalid("Cannot encode %v", err)
	}
	return rec, nil
}

func (a *area) decodeParts(r *web.Request, rec *kgo.Record) (map[part]decode.Value, error) {
	decoder, err := a.decoder(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, encodeTimeout)
	defer cancel()
	decoded := decoder.Decode(ctx, rec)
	return map[part]decode.Value{keyPart: decoded.Key, valuePart: decoded.Value}, nil
}
