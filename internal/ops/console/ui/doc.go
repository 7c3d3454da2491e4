// Package ui holds the console's components: functions from values to HTML, without state or I/O.
//
// Every string parameter is shown as text, with control characters escaped. Use [Name] for what clients named, and [URL] for links.
// The script in assets gives behaviour to the data attributes that these components write; pages have no script of their own.
//
//   - layout.go: the document, navigation, page header, cards, tabs
//   - text.go, format.go: names, badges, stats, commands, progress; numbers, sizes and times
//   - state.go: empty, loading and error states
//   - table.go: tables that are filtered, sorted and paginated through the URL
//   - form.go: fields, buttons and the confirmation form
//   - live.go: regions that load later or refresh, and streams
//   - chart.go: line charts and bars in SVG
//   - icon.go: icons
//
// An area's stylesheet takes its colours from the variables at the top of assets/console.css. Classes for any element:
// muted, small, mono, nowrap, wrap. The class fill-TONE colours an SVG shape, see [Tone].
package ui
