package web

import "net/http"

// PostPage serves a form that is too large for an address, and the result of posting it to the same path.
// After an error, the form is rendered again. It also works in read-only mode, so result must modify nothing.
func (rt *Router) PostPage(path string, form, result PageFunc) {
	rt.Page(path, form)
	rt.handle("POST", path, requestTimeout, func(w http.ResponseWriter, r *Request) {
		page, err := result(r)
		if err != nil {
			rt.serveRefusal(w, r, form, err)
			return
		}
		r.address = r.saveDraft(&draft{form: form, reply: result}).address()
		rt.writePage(w, r, http.StatusOK, page)
	})
}
