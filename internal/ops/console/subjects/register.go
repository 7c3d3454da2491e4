package subjects

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func (a area) planRegister(r *web.Request) (*web.Change, error) {
	if err := a.checkWrite(r, subjectOf(r)); err != nil {
		return nil, err
	}
	d, err := a.checkDraft(r)
	switch {
	case err != nil:
		return nil, err
	case d.existing != 0:
		return nil, web.Invalid("The schema is already version %d of %s.", d.existing, d.subject)
	case !d.verdict.Is:
		reasons := strings.Join(d.verdict.Messages, "\n")
		return nil, web.Invalid("The schema is not compatible with %s.\n%.8000s", d.subject, reasons)
	}
	return &web.Change{
		Title: "Register a schema in " + d.subject, Action: "Register", Back: listPath,
		Preview: d.render(), Command: d.command(r, a.CommandFlags),
		Run: func(r *web.Request) (web.Result, error) { return a.register(r, d) },
	}, nil
}

func (a area) register(r *web.Request, d *draft) (web.Result, error) {
	if err := a.checkWrite(r, d.subject); err != nil {
		return web.Result{}, err
	}
	registry, err := a.Open(r)
	if err != nil {
		return web.Result{}, err
	}
	latest, err := readLatest(r.Ctx, registry, d.subject)
	if err != nil {
		return web.Result{}, explain(err)
	}
	if latest.ID != d.latest.ID { // the draft could undo somebody else's change
		return web.Result{}, web.Invalid("Subject %s has changed since the preview. Check the schema again.", d.subject)
	}
	id, err := registry.RegisterSchema(r.Ctx, d.subject, d.schema, -1, -1)
	if errors.Is(schemas.Explain(err), schemas.ErrUnavailable) {
		return web.Result{}, fmt.Errorf("%w; the schema may have been registered, and a retry is safe", explain(err))
	}
	if err != nil {
		return web.Result{}, explain(err)
	}
	return web.Result{
		Text: fmt.Sprintf("The schema was registered in %s, with id %d.", d.subject, id),
		Next: ui.URL(subjectPath, "name", d.subject), NextLabel: "Show the subject",
	}, nil
}

// command returns the command that registers the draft.
func (d *draft) command(r *web.Request, registryFlags []string) string {
	text := strings.TrimSpace(d.schema.Schema)
	var compact bytes.Buffer
	if err := json.Compact(&compact, []byte(text)); err == nil {
		text = compact.String()
	}
	words := []string{`printf '%s\n'`}
	for line := range strings.SplitSeq(text, "\n") {
		words = append(words, web.Quote(line))
	}
	args := slices.Concat(registryFlags, []string{"--type", typeName(d.schema.Type)})
	for _, reference := range d.schema.References {
		args = append(args, web.Flag("--reference", schemas.FormatReference(reference))...)
	}
	args = append(args, "--", d.subject, "/dev/stdin")
	return strings.Join(words, " ") + " | " + r.Command("schema register", args...)
}
