package registry

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"
)

// otherSettings are the fields of a configuration that have no effect here. They are kept for clients, and for the way
// back to another registry.
type otherSettings map[string]json.RawMessage

// standardSettings are the other settings that clients know, and would fail on if they had another type.
type standardSettings struct {
	ValidateFields, ValidateNewSchemas, ValidateRules *bool
	AliasForDeks                                      *string
}

func (o otherSettings) inherit(base otherSettings) otherSettings {
	if len(o) == 0 {
		return base
	}
	merged := otherSettings{}
	maps.Copy(merged, base)
	maps.Copy(merged, o)
	return merged
}

// hasStandard reports whether a standard setting is present, even with a wrong type, and not only misspelled fields.
func (o otherSettings) hasStandard() bool {
	var standard standardSettings
	err := json.Unmarshal(marshal(o), &standard)
	return err != nil || standard != standardSettings{}
}

func (o otherSettings) validate() error {
	data := marshal(o)
	if len(data) > maxMetadataBytes {
		return Errorf(SchemaTooLarge, "The unknown settings have %d bytes, and at most %d are allowed",
			len(data), maxMetadataBytes)
	}
	if err := Unmarshal(data, new(standardSettings)); err != nil {
		return Errorf(BadRequest, "Invalid request body: %v", err)
	}
	return nil
}

// configFields is encoded without the other settings.
type configFields Config

// MarshalJSON puts the other settings after the known ones.
func (c Config) MarshalJSON() ([]byte, error) {
	return joinObjects(marshal(configFields(c)), c.other), nil
}

// AsUpdate returns the form in which requests spell a configuration.
func (c Config) AsUpdate() json.RawMessage {
	update := struct {
		Compatibility Level `json:"compatibility,omitempty"`
		configFields
	}{c.Level, configFields(c)}
	update.Level = ""
	return joinObjects(marshal(update), c.other)
}

func joinObjects(known []byte, other otherSettings) []byte {
	switch {
	case len(other) == 0:
		return known
	case string(known) == "{}":
		return marshal(other)
	}
	known[len(known)-1] = ','
	return append(known, marshal(other)[1:]...)
}

// UnmarshalJSON keeps the fields that it does not know.
func (c *Config) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, (*configFields)(c)); err != nil {
		return err
	}
	if err := json.Unmarshal(data, &c.other); err != nil {
		return err
	}
	// These belong to a request or a record, and are not settings.
	known := map[string]bool{"compatibility": true, "subject": true, "offset": true, "ts": true}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		known[strings.ToLower(name)] = true
	}
	maps.DeleteFunc(c.other, func(name string, value json.RawMessage) bool {
		return known[strings.ToLower(name)] || isAbsent(value)
	})
	return nil
}
