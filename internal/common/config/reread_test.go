package config

import "testing"

func TestReread(t *testing.T) {
	const key = "ssl.truststore.certificates"
	host, files := testHost(), map[string]string{"/conf/a": "old\n", "/conf/b": "old\n"}
	host.ReadFile = func(path string) ([]byte, error) { return []byte(files[path]), nil }
	s, _, err := host.Load("f", []byte(declareProviders), []string{key + "=${d:/conf:a}", "listener.name.own." + key + "=${d:/conf:b}"})
	if err != nil {
		t.Fatal(err)
	}
	files["/conf/a"], files["/conf/b"] = "new a", "new b"
	for _, c := range []struct{ listener, value, want string }{{"SSL", "old", "new a"}, {"OWN", "old", "new b"}, {"OWN", "dynamic", "dynamic"}} {
		if got, err := s.Reread(c.listener, key, c.value); got != c.want || err != nil {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
