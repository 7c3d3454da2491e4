package ui

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// IconName is the outline of an icon on a grid of 16 by 16.
type IconName string

const circle = "M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5z"

// The icons.
const (
	IconOverview     IconName = "M1.5 8.5h3l2-5.5l3 10l2-4.5h3"
	IconTopics       IconName = "M8 2l6 3l-6 3l-6-3zM2 8l6 3l6-3M2 11l6 3l6-3"
	IconSchemas      IconName = "M6 2.5c-4 0 0 5.5-4 5.5c4 0 0 5.5 4 5.5M10 2.5c4 0 0 5.5 4 5.5c-4 0 0 5.5-4 5.5"
	IconGroups       IconName = "M6 3a2.2 2.2 0 1 0 .01 0zM1.5 13.5c0-5 9-5 9 0M11 3.2c2 .8 2 3.3 0 4.1M12.5 10q2 1 2 3.5"
	IconTransactions IconName = "M2.5 5h11l-3-3M13.5 11h-11l3 3"
	IconMirrors      IconName = "M8 1.5v13M5.5 4.5v7h-4zM10.5 4.5v7h4z"
	IconConnect      IconName = "M6 1.5v3M10 1.5v3M4 4.5h8v3a4 4 0 0 1-8 0zM8 11.5v3"
	IconBrokers      IconName = "M2 2.5h12v4.5h-12zM2 9h12v4.5h-12zM4.5 4.75h.5M4.5 11.25h.5"
	IconSecurity     IconName = "M8 1.75l5.25 2v4c0 3-2 5.3-5.25 6.5c-3.25-1.2-5.25-3.5-5.25-6.5v-4z"
	IconUser         IconName = "M8 2.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 0 0 0-5zM3 13.75c0-5 10-5 10 0"
	IconCheck        IconName = "M3 8.5l3.5 3.5l6.5-7.5"
	IconInfo         IconName = circle + "M8 7.5v3.5M8 5v.2"
	IconWarning      IconName = "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1"
	IconError        IconName = circle + "M5.75 5.75l4.5 4.5M10.25 5.75l-4.5 4.5"
	IconLock         IconName = "M3.5 7h9v7h-9zM5.5 7v-2.25a2.5 2.5 0 0 1 5 0v2.25"
	IconEmpty        IconName = "M2 9l2-6h8l2 6v4h-12zM2 9h3.5l1 1.5h3l1-1.5h3.5"
	IconSearch       IconName = "M7 2.5a4.5 4.5 0 1 0 0 9a4.5 4.5 0 0 0 0-9zM10.5 10.5l3.5 3.5"

	iconWeir     IconName = "M1.5 4.5h5.5c3.5 0 2.5 7 7.5 7M1.5 8h4.5v5.5M1.5 11.5h1.75"
	iconCopy     IconName = "M5.5 5.5h8v8h-8zM10.5 3v-.5h-8v8h.5"
	iconTheme    IconName = circle + "M8 2v12M8 5l3-2M8 8.5l5.25-3.5M8 12l6-4"
	iconKeyboard IconName = "M1.5 4h13v8h-13zM4.5 6.75h.1M7 6.75h.1M9.25 6.75h.1M11.5 6.75h.1M5.5 9.5h5"
)

// Icon returns a decorative icon in the colour of the text.
func Icon(name IconName) g.Node {
	return g.If(name != "", h.SVG(h.Class("icon"), g.Attr("viewBox", "0 0 16 16"), h.Aria("hidden", "true"),
		g.El("path", g.Attr("d", string(name)))))
}

func iconButton(icon IconName, label string, attrs ...g.Node) g.Node {
	return h.Button(h.Type("button"), h.Class("icon-button"), h.Title(label), h.Aria("label", label), g.Group(attrs), Icon(icon))
}
