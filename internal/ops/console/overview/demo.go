package overview

import (
	"fmt"
	"math"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const demoPath = "/overview/demo"

var demoLabels = map[web.DemoAction]string{
	web.Kill: "Kill", web.Freeze: "Freeze", web.Thaw: "Thaw", web.Restart: "Restart",
	web.Slow: "Slow", web.Heal: "Heal",
}

func demoNode(r *web.Request, id int32) (web.DemoNode, bool) {
	if r.Demo != nil {
		nodes := r.Demo.Nodes()
		if i := slices.IndexFunc(nodes, func(n web.DemoNode) bool { return n.ID == id }); i >= 0 {
			return nodes[i], true
		}
	}
	return web.DemoNode{}, false
}

func demoButtons(r *web.Request, id int32) g.Node {
	n, ok := demoNode(r, id)
	if !ok || r.ReadOnly {
		return nil
	}
	// The tooltip has the equivalent command, since these changes have no preview.
	button := func(action web.DemoAction, signal string) g.Node {
		hint := fmt.Sprintf("%s node %d", demoLabels[action], id)
		return ui.Button(ui.Small, demoLabels[action], h.Name("do"), h.Value(string(action)), h.Aria("label", hint),
			g.If(action != web.Restart && n.PID == 0 || action == web.Slow && n.Frozen, h.Disabled()),
			g.If(signal != "" && n.PID != 0, ui.Tooltip(fmt.Sprintf("kill -%s %d", signal, n.PID))))
	}
	freeze := button(web.Freeze, "STOP")
	if n.Frozen {
		freeze = button(web.Thaw, "CONT")
	}
	slow := button(web.Slow, "")
	if n.Slow {
		slow = button(web.Heal, "")
	}
	return h.Form(h.Class("demo-buttons"), h.Method("post"), h.Action(demoPath), ui.InPlace(),
		ui.Hidden("node", ui.ID(id)), button(web.Kill, "KILL"), freeze, slow, button(web.Restart, ""))
}

// demoCard holds the buttons while there is no map to put them in.
func demoCard(r *web.Request) g.Node {
	if r.Demo == nil {
		return nil
	}
	return ui.Card("Demo nodes", g.Map(r.Demo.Nodes(), func(n web.DemoNode) g.Node {
		return ui.Row(h.Strong(g.Text("Node "+ui.ID(n.ID))), demoButtons(r, n.ID), ui.Muted(n.State))
	}))
}

func planDemoAction(r *web.Request) (*web.Change, error) {
	id, err := r.Int("node", -1, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	if _, ok := demoNode(r, int32(id)); !ok {
		return nil, web.NotFound("Only the nodes of weir demo can be controlled.")
	}
	action := web.DemoAction(r.Value("do"))
	label, ok := demoLabels[action]
	if !ok {
		return nil, web.Invalid("%q is not one of kill, freeze, thaw, slow, heal and restart.", action)
	}
	return &web.Change{
		Title: fmt.Sprintf("%s node %d", label, id), Immediate: true, Back: "/",
		Run: func(r *web.Request) (web.Result, error) { return web.Result{}, r.Demo.Control(int32(id), action) },
	}, nil
}
