package console

import (
	"net/http"
	"strings"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const cancelJobsField = "cancel-jobs"

// wouldCancelUnasked reports whether a request to sign out would cancel work without the viewer's consent.
func wouldCancelUnasked(r *http.Request, id *web.Identity) bool {
	return id != nil && len(id.ListJobs()) > 0 && !r.URL.Query().Has(cancelJobsField)
}

func (s *Server) askAboutJobs(w http.ResponseWriter, id *web.Identity) {
	const title = "Replicas are still moving"
	s.router.ServeBare(w, http.StatusConflict, title, ui.Card("", ui.Notice(ui.Warn, title,
		ui.Textf("Signing out cancels %s. Unfinished copies are deleted.", strings.Join(id.ListJobs(), ", and ")),
		ui.Row(ui.ButtonLink(ui.Primary, "Stay signed in", web.MovesPath),
			ui.PostButton(ui.Plain, "Cancel and sign out", ui.URL(web.SignOutPath, cancelJobsField, "1"))))))
}
