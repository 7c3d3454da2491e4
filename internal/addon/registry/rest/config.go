package rest

import (
	"cmp"
	"strings"

	"weir/internal/addon/registry"
)

func getConfig(c *call) (any, error) {
	if c.flag("defaultToGlobal") {
		return c.state.Config(c.subject), nil
	}
	return c.state.OwnConfig(c.subject)
}

func setConfig(c *call) (response any, err error) {
	var body struct {
		Compatibility registry.Level `json:"compatibility"`
	}
	var update registry.Config
	if err = cmp.Or(c.decode(&body), c.decode(&update)); err != nil {
		return nil, err
	}
	update.Level = registry.Level(strings.ToUpper(string(cmp.Or(body.Compatibility, update.Level))))
	c.records, err = c.state.SetConfig(c.subject, update)
	return update.AsUpdate(), err
}

func deleteConfig(c *call) (response any, err error) {
	response, c.records, err = c.state.DeleteConfig(c.subject)
	return response, err
}

type modeBody struct {
	Mode registry.Mode `json:"mode"`
}

func getMode(c *call) (any, error) {
	if c.flag("defaultToGlobal") {
		return modeBody{c.state.Mode(c.subject)}, nil
	}
	mode, err := c.state.OwnMode(c.subject)
	return modeBody{mode}, err
}

func setMode(c *call) (response any, err error) {
	var body modeBody
	if err = c.decode(&body); err != nil {
		return nil, err
	}
	if body.Mode = registry.Mode(strings.ToUpper(string(body.Mode))); body.Mode == registry.Import {
		if err = c.access.Check(registry.AlterConfig, c.subject.Scope()); err != nil {
			return nil, err
		}
	}
	c.records, err = c.state.SetMode(c.subject, body.Mode, c.flag("force"))
	return body, err
}

func deleteMode(c *call) (response any, err error) {
	var body modeBody
	body.Mode, c.records, err = c.state.DeleteMode(c.subject)
	return body, err
}
