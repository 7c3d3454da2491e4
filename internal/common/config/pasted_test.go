package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestPastedTextIsNamed(t *testing.T) {
	for line, want := range map[string]string{
		"log.dirs=data # main disk":            `log.dirs=data # main disk is taken literally: it has a "#", but a comment needs`,
		"log.dirs=data#数据目录":                   `a "#"`,
		"log.dirs=data   #\xca\xfd":            `a "#"`,
		"broker.rack= # none":                  `a "#"`,
		`log.dirs="a,b"`:                       `quotes (")`,
		"broker.rack='east'":                   "quotes (')",
		"log.dirs=/a, ~/data":                  `a leading "~"`,
		"log.dirs=$HOME/data":                  `a leading "$"`,
		"log.dirs=${HOME}/data":                `a leading "$"`,
		"log.dirs=/a，/b":                       "a full-width character (U+FF0C)",
		"log.dirs=/data\u200b":                 "an invisible character (U+200B)",
		`log.dirs=C:\temp`:                     "an invisible character (U+0009)",
		"zookeeper.connect=z:2181/k # ours":    `a "#"`,
		"num.partitions=3   #three":            `not a number (INT); the value has a "#"`,
		"num.partitions=3#three":               `not a number (INT); the value has a "#"`,
		`delete.topic.enable="true"`:           `the value has quotes (")`,
		"log.dirs＝/data":                       "does not set log.dirs, and is ignored: it has a full-width character (U+FF1D)",
		"ssl.key.password＝hunter2":             "does not set ssl.key.password",
		"log.dirs=/a num.partitions=3":         "is taken literally: it has a second setting",
		"log.dirs=/a clientPort=2181":          "is taken literally: it has a second setting",
		"broker.rack=User:CN=a, OU=b.c":        "",
		"log.dirs=/a b.c,/d.e=f":               "",
		"log.dirs=/a,\t/b":                     "",
		`ssl.key.password="hunter2 #1"`:        "",
		"log.dirs=/mnt/disk#1,/数据/a~b,/a b/$x": "",
	} {
		_, warnings, err := Load("f", []byte(line), nil)
		got := fmt.Sprint(warnings, err)
		if !strings.Contains(got, want) || want == "" && (warnings != nil || err != nil) || len(warnings) > 1 || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestPastedDirectoriesKeepTheirNames(t *testing.T) {
	for _, dir := range []string{"data # main disk", `"data"`, "~/data", "$HOME/data"} {
		s, _, err := Load("f", []byte("log.dirs="+dir), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.List("log.dirs"); len(got) != 1 || got[0] != dir {
			t.Errorf("%s became %q", dir, got)
		}
	}
}
