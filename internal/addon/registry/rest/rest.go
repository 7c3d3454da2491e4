// Package rest serves the schema registry's REST API over a [Store].
//
// Each route is a function of one immutable state, which returns a response and perhaps records. The node that receives a write
// runs that function too, so a write is fully authorized before it is forwarded, and one that changes nothing needs no leader.
package rest

import (
	"errors"
	"net/http"

	"weir/internal/addon/registry"
)

// Handler serves the API.
type Handler struct {
	store   Store
	routes  []route
	formats *formats
}

// New returns a handler for a store.
func New(store Store) *Handler {
	return &Handler{store: store, routes: newRoutes(), formats: newFormats()}
}

// Serve responds to the request of a caller with the given rights. It reports whether the request was passed on as a change.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, access registry.Access) (isChange bool) {
	c := &call{request: r, access: access, formats: h.formats, store: h.store}
	if err := h.serve(w, c); err != nil {
		WriteError(w, err)
	}
	return len(c.records) > 0
}

func (h *Handler) serve(w http.ResponseWriter, c *call) error {
	if err := c.parse(w, h.routes); err != nil {
		return err
	}
	if err := h.decide(c); err != nil {
		return err
	}
	if len(c.records) > 0 {
		forwarded, err := h.commit(w, c)
		if codeOf(err) == registry.NoLeader {
			forwarded, err = h.commit(w, c)
		}
		if forwarded || err != nil {
			return err
		}
	}
	c.respond(w)
	return nil
}

// decide runs the route on a state that is recent enough for it.
func (h *Handler) decide(c *call) error {
	ctx := c.request.Context()
	known, err := h.store.State(ctx)
	if err != nil {
		return err
	}
	if c.route.immutable && !c.flag("fetchMaxId") && c.run(known) == nil {
		return nil
	}
	current, stale := h.store.CatchUp(ctx)
	if stale == nil {
		c.current = true
		return c.run(current)
	}
	// Without a leader, what is known is served. But what is missing may exist, and what is refused may be allowed by now.
	err = c.run(known)
	deletesNothing := err == nil && c.request.Method == http.MethodDelete && len(c.records) == 0
	if deletesNothing || err != nil && codeOf(err) != registry.Forbidden {
		return stale
	}
	return err
}

func (h *Handler) commit(w http.ResponseWriter, c *call) (forwarded bool, err error) {
	if forwarded, err = h.store.Forward(w, c.request, c.body); forwarded || err != nil {
		return forwarded, err
	}
	return false, h.store.Write(c.request.Context(), func(s *registry.State) ([]registry.Record, error) {
		if err := c.run(s); err != nil || len(c.records) == 0 {
			return nil, err
		}
		return append(s.Repairs(), c.records...), nil
	})
}

// codeOf returns 0 unless err is a *registry.Error.
func codeOf(err error) registry.Code {
	if refusal, ok := errors.AsType[*registry.Error](err); ok {
		return refusal.Code
	}
	return 0
}
