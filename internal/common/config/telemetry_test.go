package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestOTLP(t *testing.T) {
	const https = keyOTLP + "=https://h/otlp\n"
	for text, want := range map[string]string{
		keyOTLP + "=http://h:4318": "http://h:4318/v1/metrics map[]",
		https + keyOTLPHeaders + "=authorization=Basic%20YQ==, x-a = b%2Cc": "https://h/otlp map[Authorization:[Basic YQ==] X-A:[b,c]]",
		https + keyOTLPTrust + "=/ca":                                       "https://h/otlp map[]",
		keyOTLP + "=http://h\n" + keyOTLPKeys + "=/k":                       "would be sent without TLS",
		keyOTLP + "=http://h:99999":                                         "between 1 and 65535",
		keyOTLP + "=h:4318":                                                 "not an http or https URL",
		keyOTLP + "=https://u:hunter2@h":                                    "must not hold credentials",
		keyOTLP + "=https://u:hunter2%@h":                                   "must not hold credentials",
		https + keyOTLPHeaders + "=a=b,Bearer hunter2":                      "entry 2 is not of the form name=value",
		https + keyOTLPHeaders + "=a=hunter2%":                              "bad percent escape",
		https + keyOTLPHeaders + "=a=hunter2%0D%0Ab: c":                     "control character",
	} {
		s, _, err := Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		o, err := s.Collector()
		got := fmt.Sprint(o.Endpoint, o.Headers)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzParseHeaders(f *testing.F) {
	f.Add("a=b%2C, c = d")
	f.Fuzz(func(t *testing.T, text string) {
		if headers, err := parseHeaders(text); err == nil && strings.ContainsAny(fmt.Sprint(headers), "\r\n\x00") {
			t.Errorf("accepted %q", headers)
		}
	})
}
