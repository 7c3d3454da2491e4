package client

import (
	"slices"
	"testing"
)

func TestANameIsNotAPattern(t *testing.T) {
	all := []string{"shop.eu", "shop-eu", "shop.us", "tmp1"}
	for text, want := range map[string][]string{
		"shop.eu":          {"shop.eu"},
		`"shop.eu"`:        {"shop.eu"},
		"shop.eu, shop.us": {"shop.eu", "shop.us"},
		"shop.eu|tmp.*":    {"shop.eu", "tmp1"},
		"tmp.":             nil,
		"shop.*eu":         {"shop.eu", "shop-eu"},
		"shop.(eu|us)":     {"shop.eu", "shop-eu", "shop.us"},
		`shop\.eu`:         {"shop.eu"},
		".*":               all,
	} {
		matches, err := Pattern(text)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !matches(name) })
		if !slices.Equal(got, want) {
			t.Errorf("%s means %v, want %v", text, got, want)
		}
	}
}
