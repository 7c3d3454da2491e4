package metrics

import (
	"context"
	"crypto/tls"
	"net/http"
	"slices"

	dto "github.com/prometheus/client_model/go"
)

// Guard decides who may read the series that name topics, groups or clients, and the profiles.
type Guard interface {
	// TLS returns the configuration for a client that starts a handshake, or nil.
	TLS() *tls.Config
	// Admit returns why a request does not get those series, or "". If ok is false, it has responded with a refusal.
	Admit(w http.ResponseWriter, r *http.Request) (why Hidden, ok bool)
}

// Hidden is the reason for which a scrape lacks the series with names.
type Hidden string

// The values of the label of weir_metrics_names_hidden.
const (
	NoLogin        Hidden = "no_login"
	NodeStarting   Hidden = "starting"   // its users and ACLs are not loaded yet
	ControllerOnly Hidden = "controller" // which has no series of topics or groups to miss
)

const (
	hiddenMetric = "weir_metrics_names_hidden"
	hiddenHelp   = "1 if this scrape lacks the series that name topics, groups, users or client ids; else absent."
)

// isName reports whether a label holds a name that needs a login. An empty value marks a sum.
func isName(label, value string) bool {
	switch label {
	case "topic", "group", "consumergroup", "user", "client_id":
		return value != ""
	}
	return false
}

func dropNamed(families []*dto.MetricFamily) []*dto.MetricFamily {
	isNamed := func(m *dto.Metric) bool {
		return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return isName(l.GetName(), l.GetValue()) })
	}
	for _, f := range families {
		f.Metric = slices.DeleteFunc(f.Metric, isNamed)
	}
	return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 })
}

type hiddenKey struct{}

func hiddenFrom(r *http.Request) Hidden {
	why, _ := r.Context().Value(hiddenKey{}).(Hidden)
	return why
}

// guardNames passes the guard's decision to next; see hiddenFrom.
func guardNames(g Guard, next http.Handler) http.Handler {
	if g == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = withTLSState(r)
		if why, ok := g.Admit(w, r); ok {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), hiddenKey{}, why)))
		}
	})
}

// guardAll serves only those who may read names.
func guardAll(g Guard, next http.HandlerFunc) http.Handler {
	return guardNames(g, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hiddenFrom(r) != "" {
			http.Error(w, "This needs a login with Describe on the cluster.", http.StatusForbidden)
			return
		}
		next(w, r)
	}))
}
