package subjects

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
	"weir/internal/ops/console/web"
)

// Registry says how viewers reach the schema registry, and what they may do there.
type Registry struct {
	Open func(*web.Request) (*sr.Client, error)
	// Shared means that the registry sees the operator's credentials, so it cannot tell viewers apart.
	Shared bool
	// Writable allows registrations in a shared registry.
	Writable bool
	// CommandFlags lead an equivalent command to the same registry.
	CommandFlags []string
}

// onSubject returns a right on the topic whose ACLs cover a subject.
func onSubject(operation kmsg.ACLOperation, subject string) web.Right {
	return web.OnTopic(operation, registry.ParseSubject(subject).Topic())
}

// checkKnown returns an error if the viewer is known to lack a right on a topic. Enforce loads the rights without
// naming the topic, but also fails for one that does not exist, about which only the registry can decide.
func checkKnown(r *web.Request, right web.Right) error {
	if err := r.Enforce(right); err == nil {
		return nil
	}
	return r.Check(right)
}

// CheckRead returns an error if the subject is invalid, or if the registry is known to deny the viewer its schemas.
func (reg Registry) CheckRead(r *web.Request, subject string) error {
	if strings.TrimSpace(subject) == "" || subject == "." || subject == ".." { // dots would change the request's path
		return web.Invalid("Enter a subject, such as orders-value.")
	}
	if reg.Shared {
		return nil
	}
	if err := checkKnown(r, onSubject(kmsg.ACLOperationWrite, subject)); err == nil {
		return nil
	}
	return r.Check(onSubject(kmsg.ACLOperationRead, subject))
}

// checkWrite returns an error unless the console may send the viewer's registration.
func (reg Registry) checkWrite(r *web.Request, subject string) error {
	write := onSubject(kmsg.ACLOperationWrite, subject)
	if !reg.Shared {
		return checkKnown(r, write)
	}
	if !reg.Writable {
		return web.Invalid("The operator has not allowed registrations with this console's access to the registry.")
	}
	if err := r.Enforce(write); err == nil {
		return nil
	}
	// Brokers report no rights on a topic that does not exist.
	err := r.Enforce(web.OnCluster(kmsg.ACLOperationAlter))
	return web.Needs(err, "%s, which must exist, or ALTER on the cluster", write)
}

// allowsRegistration reports whether any viewer can register schemas.
func (reg Registry) allowsRegistration(r *web.Request) bool {
	return !r.ReadOnly && (!reg.Shared || reg.Writable)
}
