package groupcli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func TestResetFileForms(t *testing.T) {
	file := filepath.Join(t.TempDir(), "offsets.csv")
	for text, hint := range map[string]string{
		"\ufeffg,t,0,5\r":                                            "",
		"  \n,,\n t , 0 , 5 ,\n":                                     "",
		"sep=;\nTopic;Partition;Offset\nt;0;5":                       "",
		"t\t0.0\t5.0\n":                                              "",
		"offset,topic,partition\n5,t,0\n":                            "",
		"NEW-OFFSET,Group ID,Note,Partition,Topic,Lag\n5,g,x,0,t,\n": "",
		"topic,partition,offset\ng,t,0,5\n":                          "",
		"t,0,5\ntopic,partition,0,6\n":                               "group \"topic\" is not being reset",
		"t,0,5\n\nh,t,0,6\n":                                         "line 3: not used, because group \"h\"",
		"t,0,5\nt,0,1,200\n":                                         "thousands separator",
		"t,0,4\nt,0,5\n":                                             "replaces offset 4",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var stderr strings.Builder
		plan, err := ReadPlan(&cli.Env{Stderr: &stderr}, file, []string{"g"})
		if err != nil || len(plan["g"]) != 1 || plan["g"][client.Partition{Topic: "t"}] != 5 {
			t.Errorf("%q: %v, %v", text, plan, err)
		}
		if got := stderr.String(); !strings.Contains(got, hint) || (got == "") != (hint == "") {
			t.Errorf("%q: hint %q", text, got)
		}
	}
}

func TestBadHeaderIsExplained(t *testing.T) {
	for text, want := range map[string]string{
		"topic,partition,current-offset,log-end-offset\nt,0,1,2": `line 1: the header has no column "offset"`,
		"topic,partition,offset,new offset\nt,0,1,2":             "two columns for the offset",
		"kafka group,topic,partition,offset\nh,t,0,2":            `rename the column "kafka group"`,
		"offset,partition,topic\n1,200,0,t":                      "line 2: the row has 4 fields",
		"note,topic,partition,offset\nt,0,1":                     "line 2: the row has 3 fields",
	} {
		if _, err := parseRows([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParseRows(f *testing.F) {
	f.Add([]byte("sep=;\ng;\"t\";0;5;\n"))
	f.Add([]byte("offset,note,topic,partition\n5,,t,0\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		rows, err := parseRows(data)
		for _, r := range rows {
			if err != nil || r.line < 1 || r.partition.Partition < 0 || r.partition.Topic == "" {
				t.Errorf("%q: %+v, %v", data, r, err)
			}
		}
	})
}
