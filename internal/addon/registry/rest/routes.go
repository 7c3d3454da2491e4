package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/internal/addon/registry"
)

type route struct {
	method string
	path   []string // a segment in braces matches any
	// needs is checked for the path's subject, or for its context if it has none.
	needs  registry.Operation
	handle func(*call) (response any, err error)
	// immutable is set if a successful response cannot become wrong, so that the node need not catch up first.
	immutable bool
	// perVersion is set if the route also serves a caller who may read only some versions. It returns no other one.
	perVersion bool
}

// filtered is what a route needs that itself leaves out the subjects which the caller may not see.
const filtered registry.Operation = ""

func newRoutes() []route {
	on := func(pattern string, needs registry.Operation, handle func(*call) (any, error)) route {
		method, path, _ := strings.Cut(pattern, " /")
		return route{method: method, path: strings.Split(path, "/"), needs: needs, handle: handle}
	}
	immutable := func(r route) route {
		r.immutable = true
		return r
	}
	perVersion := func(r route) route {
		r.perVersion = true
		return r
	}
	routes := []route{
		immutable(on("GET /schemas/ids/{id}", filtered, getSchema)),
		immutable(on("GET /schemas/ids/{id}/schema", filtered, getSchemaText)),
		immutable(on("GET /schemas/guids/{guid}", filtered, getSchema)),
		immutable(on("GET /schemas/types", filtered, listTypes)),
		immutable(on("GET /", filtered, func(*call) (any, error) { return struct{}{}, nil })),
		on("GET /schemas/ids/{id}/subjects", filtered, listSubjectsOfID),
		on("GET /schemas/ids/{id}/versions", filtered, listVersionsOfID),
		on("GET /schemas/guids/{guid}/ids", filtered, listIDsOfGUID),
		on("GET /schemas", filtered, listSchemas),

		on("GET /subjects", filtered, listSubjects),
		perVersion(on("POST /subjects/{subject}", registry.Read, lookUp)),
		on("DELETE /subjects/{subject}", registry.Delete, deleteSubject),
		on("GET /subjects/{subject}/metadata", registry.Read, getVersionByMetadata),
		on("GET /subjects/{subject}/versions", registry.Describe, listVersions),
		perVersion(on("POST /subjects/{subject}/versions", registry.Write, register)),
		perVersion(on("GET /subjects/{subject}/versions/{version}", registry.Read, getVersion)),
		on("DELETE /subjects/{subject}/versions/{version}", registry.Delete, deleteVersion),
		perVersion(on("GET /subjects/{subject}/versions/{version}/schema", registry.Read, getVersionText)),
		on("GET /subjects/{subject}/versions/{version}/referencedby", registry.Read, listReferrers),
		on("POST /compatibility/subjects/{subject}/versions", registry.Read, testCompatibility),
		on("POST /compatibility/subjects/{subject}/versions/{version}", registry.Read, testCompatibility),

		on("GET /contexts", filtered, listContexts),
		on("DELETE /contexts/{context}", registry.AlterConfig, deleteContext),
	}
	// Unlike a subject, a scope may be a whole context, and an alias stands for itself.
	for _, scope := range []string{"", "/{scope}"} {
		routes = append(routes,
			on("GET /config"+scope, registry.DescribeConfig, getConfig),
			on("PUT /config"+scope, registry.AlterConfig, setConfig),
			on("DELETE /config"+scope, registry.AlterConfig, deleteConfig),
			on("GET /mode"+scope, registry.DescribeConfig, getMode),
			on("PUT /mode"+scope, registry.AlterConfig, setMode),
			on("DELETE /mode"+scope, registry.AlterConfig, deleteMode))
	}
	return routes
}

// splitPath returns the unescaped segments of a path, and the context of a leading /contexts/NAME. http.ServeMux would redirect
// the subjects "." and "..", and respond in plain text to a path that it does not know.
func splitPath(u *url.URL) (context string, segments []string, err error) {
	segments = strings.Split(strings.Trim(u.EscapedPath(), "/"), "/")
	for i, segment := range segments {
		if segments[i], err = url.PathUnescape(segment); err != nil {
			return "", nil, registry.Errorf(registry.BadRequest, "Invalid path: %v", err)
		}
	}
	if len(segments) > 2 && segments[0] == "contexts" {
		return registry.ParseContext(segments[1]), segments[2:], nil
	}
	return "", segments, nil
}

func findRoute(routes []route, method string, segments []string) (*route, error) {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	code := registry.RouteNotFound
	for i := range routes {
		if slices.EqualFunc(routes[i].path, segments, func(want, got string) bool { return want == got || strings.HasPrefix(want, "{") }) {
			if routes[i].method == method {
				return &routes[i], nil
			}
			code = registry.MethodNotAllowed
		}
	}
	return nil, registry.Errorf(code, "HTTP %d %s", code, http.StatusText(code.Status()))
}
