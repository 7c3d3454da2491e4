package rest

import (
	"cmp"
	"iter"
	"strconv"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
)

func listTypes(*call) (any, error) {
	return []schema.Type{schema.JSON, schema.Protobuf, schema.Avro}, nil
}

func (c *call) subjectHint() registry.Subject {
	return registry.ParseSubjectIn(c.named.Context, c.query.Get("subject"))
}

// uses yields the versions that have the path's id or GUID. The parameter "subject" only selects the context, since records
// that were copied to another topic keep their ids.
func (c *call) uses() iter.Seq[*registry.Version] {
	if c.guid != "" {
		return c.state.WithGUID(c.guid)
	}
	hint := c.subjectHint()
	if c.current && hint.Context == "" && hint.Name != "" {
		// A client that knows no contexts gets an id that the default one lacks from another that has it under this subject.
		for _, context := range c.state.Contexts() {
			for v := range c.state.WithID(context, c.id) {
				if context == "" || v.Subject.Name == hint.Name {
					return c.state.WithID(context, c.id)
				}
			}
		}
	}
	return c.state.WithID(hint.Context, c.id)
}

// findSchema returns one of the uses that the caller may read.
func (c *call) findSchema() (*registry.Version, error) {
	// The caller's subject decides if another registry has given one id to different schemas.
	if hint := c.subjectHint(); hint.Name != "" && c.guid == "" {
		if v := c.state.VersionWithID(hint, c.id); v != nil && c.access(registry.Read, hint) {
			return v, nil
		}
	}
	exists := false
	for v := range c.uses() {
		exists = true
		if c.state.MayRead(c.access, v) {
			return v, nil
		}
	}
	name := cmp.Or(c.guid, strconv.Itoa(int(c.id)))
	if exists {
		return nil, registry.Errorf(registry.Forbidden, "Not authorized to read any subject that has schema %s", name)
	}
	return nil, registry.Errorf(registry.SchemaNotFound, "Schema %.50s not found", name)
}

func getSchema(c *call) (any, error) {
	v, err := c.findSchema()
	if err != nil {
		return nil, err
	}
	body := &struct {
		GUID string `json:"guid,omitempty"`
		registry.Definition
		MaxID int32 `json:"maxId,omitempty"`
	}{Definition: c.render(v)}
	if c.guid != "" || c.acceptsNewFields() {
		body.GUID = cmp.Or(c.guid, v.GUID)
	}
	if c.flag("fetchMaxId") {
		body.MaxID = c.state.HighestID(v.Subject.Context)
	}
	return body, nil
}

func getSchemaText(c *call) (any, error) {
	v, err := c.findSchema()
	if err != nil {
		return nil, err
	}
	return rawText(c.render(v).Text), nil
}

// listDistinct returns a page of the distinct items that stand for the versions which the caller may read.
func listDistinct[T comparable](c *call, versions iter.Seq[*registry.Version], item func(*registry.Version) T) []T {
	var items []T
	seen := map[T]bool{}
	for v := range versions {
		if it := item(v); !seen[it] && c.lists(v.Deleted) && c.access(registry.Read, v.Subject) {
			items, seen[it] = append(items, it), true
		}
	}
	return paginate(c, items)
}

func listUses[T comparable](c *call, item func(*registry.Version) T) (any, error) {
	if _, err := c.findSchema(); err != nil {
		return nil, err
	}
	return listDistinct(c, c.uses(), item), nil
}

func listSubjectsOfID(c *call) (any, error) {
	return listUses(c, func(v *registry.Version) string { return v.Subject.String() })
}

func listVersionsOfID(c *call) (any, error) {
	type item struct {
		Subject string `json:"subject"`
		Version int32  `json:"version"`
	}
	return listUses(c, func(v *registry.Version) item { return item{v.Subject.String(), v.Number} })
}

func listIDsOfGUID(c *call) (any, error) {
	type item struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
	return listUses(c, func(v *registry.Version) item { return item{cmp.Or(v.Subject.Context, "."), v.ID} })
}

func listSchemas(c *call) (any, error) {
	var versions []*registry.Version
	latestOnly := c.flag("latestOnly")
	for v := range c.state.WithPrefix(registry.ParseSubjectIn(c.named.Context, c.query.Get("subjectPrefix"))) {
		if !c.lists(v.Deleted) || !c.access(registry.Read, v.Subject) {
			continue
		}
		if last := len(versions) - 1; latestOnly && last >= 0 && versions[last].Subject == v.Subject {
			versions = versions[:last]
		}
		versions = append(versions, v)
	}
	return versionList(paginate(c, versions)), nil
}
