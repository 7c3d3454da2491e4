package connect

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

type action struct {
	title  string // is followed by "connector NAME"
	button string
	method string
	path   string // below the connector's
	effect string
}

func parseAction(r *web.Request) (action, error) {
	const repeats = " Records since the last committed offsets may be delivered again."
	switch r.Value("action") {
	case "pause":
		return action{
			title: "Pause", button: "Pause", method: http.MethodPut, path: "/pause",
			effect: "Its tasks copy no records until you resume it. Retention may delete records in the meantime.",
		}, nil
	case "resume":
		return action{
			title: "Resume", button: "Resume", method: http.MethodPut, path: "/resume",
			effect: "Its tasks continue to copy records. A failed task also needs a restart.",
		}, nil
	case "restart":
		return action{
			title: "Restart", button: "Restart", method: http.MethodPost, path: "/restart?includeTasks=true",
			effect: "The connector and all its tasks stop and start again." + repeats,
		}, nil
	case "restart-failed":
		return action{
			title: "Restart the failed tasks of", button: "Restart",
			method: http.MethodPost, path: "/restart?includeTasks=true&onlyFailed=true",
			effect: "The failed tasks start again, and so does the connector if it has failed." + repeats,
		}, nil
	case "restart-task":
		task, err := strconv.ParseUint(r.Value("task"), 10, 31)
		if err != nil {
			return action{}, web.Invalid("Choose a task by its number.")
		}
		return action{
			title: fmt.Sprintf("Restart task %d of", task), button: "Restart task",
			method: http.MethodPost, path: fmt.Sprintf("/tasks/%d/restart", task),
			effect: "Only this task stops and starts again." + repeats,
		}, nil
	}
	return action{}, web.Invalid("A connector can be paused, resumed or restarted.")
}

// planChange sends nothing to Connect, so that previews cannot use up the console's POST slots.
func (p pages) planChange(r *web.Request) (*web.Change, error) {
	if err := r.Enforce(adminRight()); err != nil {
		return nil, err
	}
	a, err := parseAction(r)
	if err != nil {
		return nil, err
	}
	name := r.Value("name")
	path, err := resourcePath(name)
	if err != nil {
		return nil, err
	}
	if a.method == http.MethodPost && strings.Contains(name, ";") { // only restarts are forwarded
		return nil, web.Invalid(`The console cannot restart a connector with ";" in its name: Connect drops the rest ` +
			"of the name when it forwards the request, and could restart another connector.")
	}
	path += a.path
	return &web.Change{
		Title: a.title + " connector " + name, Action: a.button, Back: connectorURL(name),
		Preview: h.P(ui.Text(a.effect)), Command: p.command(a.method, path),
		Run: func(r *web.Request) (web.Result, error) {
			if err := p.runChange(r, a.method, path); err != nil {
				return web.Result{}, err
			}
			return web.Result{Text: "Connect has accepted the request."}, nil
		},
	}, nil
}

func (p pages) runChange(r *web.Request, method, path string) error {
	if err := r.Enforce(adminRight()); err != nil { // it may have been revoked since the preview
		return err
	}
	if err := p.client.checkCluster(r.Ctx, p.client.changes, r.Client); err != nil {
		return fmt.Errorf("%w\nNothing was changed.", addDetail(r, err))
	}
	err := addDetail(r, p.client.change(r.Ctx, method, path))
	if f, ok := errors.AsType[*failure](err); ok && f.uncertain {
		return fmt.Errorf("%w\nThe change may have been made, or may still take effect. Check before you retry.", err)
	}
	return err
}

func (p pages) command(method, path string) string {
	line := "curl -X " + method
	if p.client.user != nil {
		line += " --user USER" // curl asks for the password
	}
	return line + " " + web.Quote(p.client.address+path)
}
