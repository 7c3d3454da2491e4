package web

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
)

// Right is an operation on a resource. Pages name rights only to decide what they offer: the identity's clients
// withhold forbidden reads by themselves.
type Right = client.Right

// OnCluster returns the right to an operation on the cluster.
func OnCluster(operation kmsg.ACLOperation) Right { return client.OnCluster(operation) }

// OnTopic returns the right to an operation on a topic. It is known once the topic's metadata has been loaded.
func OnTopic(operation kmsg.ACLOperation, topic string) Right {
	return client.OnTopic(operation, topic)
}

// OnGroup returns the right to an operation on a group. It is known once that group alone has been described.
func OnGroup(operation kmsg.ACLOperation, group string) Right {
	return Right{Operation: operation, Kind: kmsg.ACLResourceTypeGroup, Name: group}
}

// Rights returns what is known of the identity's rights.
func (id *Identity) Rights() *client.Rights { return id.access.rights }

// May is false only if the viewer is known to lack one of the rights.
func (r *Request) May(rights ...Right) bool { return r.Check(rights...) == nil }

// Check returns an error if the viewer is known to lack one of the rights.
func (r *Request) Check(rights ...Right) error {
	known := r.Identity.Rights()
	if !known.Used() { // the navigation of an error page is no reason to connect
		return nil
	}
	for _, right := range rights {
		if known.Lacks(r.Ctx, right) {
			return Needs(right.Denial(), "%s", right)
		}
	}
	return nil
}

// Enforce returns an error unless brokers confirm the right. It protects what no broker authorizes.
func (r *Request) Enforce(right Right) error {
	err := r.Identity.Rights().Confirm(r.Ctx, right)
	if err == nil || IsDenied(err) {
		return Needs(err, "%s", right)
	}
	return newError(http.StatusServiceUnavailable, "Your rights are unknown",
		"This needs the right %s, which could not be checked: %v.", right, err)
}

// Offer returns the control of a change, or nil if the console is read-only or the viewer lacks one of the rights.
func (r *Request) Offer(control g.Node, rights ...Right) g.Node {
	return g.If(!r.ReadOnly && r.May(rights...), control)
}

// Tab is a link to a view, with the rights that the view needs.
type Tab struct {
	ui.Link
	Needs []Right
}

// Tabs renders the current tab and those that the viewer may open.
func (r *Request) Tabs(tabs ...Tab) g.Node {
	var links []ui.Link
	for _, tab := range tabs {
		if tab.Current || r.May(tab.Needs...) {
			links = append(links, tab.Link)
		}
	}
	return ui.Tabs(links...)
}

// ShowSection limits the navigation entry with this path to the requests for which visible returns true.
func (rt *Router) ShowSection(path string, visible func(*Request) bool) {
	if rt.visible == nil {
		rt.visible = map[string]func(*Request) bool{}
	}
	rt.visible[path] = visible
}
