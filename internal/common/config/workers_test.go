package config

import "testing"

func TestFactorOfTwoAppliesToNumbersInUse(t *testing.T) {
	for name, c := range map[string]struct {
		cores          int
		file           string
		key, was, want string // "" is unwritten
		refused        bool
	}{
		"cleaners from the default":       {32, "", keyCleaners, "", "8", false},
		"cleaners back to the default":    {32, "", keyCleaners, "4", "", false},
		"no cleaners":                     {32, "", keyCleaners, "", "0", true},
		"cleaners between written values": {32, "", keyCleaners, "1", "8", true},
		"cleaners back to the file":       {32, keyCleaners + "=1", keyCleaners, "4", "", true},
		"cleaners with a sized table":     {32, "log.cleaner.dedupe.buffer.size=268435456", keyCleaners, "", "8", true},
		"from a default of one cleaner":   {7, "", keyCleaners, "", "8", true},
		"to a default of one cleaner":     {7, "", keyCleaners, "4", "", true},
		"fetchers from the default":       {32, "", keyFetchers, "", "8", false},
		"fetchers back to the default":    {32, "", keyFetchers, "4", "", false},
		"fetchers of a long link":         {2, "", keyFetchers, "", "4", false},
		"no fetchers":                     {32, "", keyFetchers, "", "0", true},
		"fetchers between written values": {32, "", keyFetchers, "4", "1", true},
		"fetchers with sized responses":   {32, "replica.fetch.response.max.bytes=10485760", keyFetchers, "", "8", true},
		"other threads":                   {32, "", "num.io.threads", "", "17", true},
	} {
		static, _, err := Load("test", []byte("process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"+c.file), nil)
		if err != nil {
			t.Fatal(err)
		}
		values := func(value string) map[string]string {
			if value == "" {
				return map[string]string{}
			}
			return map[string]string{c.key: value}
		}
		if err := NewEffective(static, nil, values(c.was)).ValidateOwn(values(c.want), true, c.cores); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
