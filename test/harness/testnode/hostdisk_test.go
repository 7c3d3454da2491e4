package testnode

import "testing"

func TestIgnoreHostDiskKeepsOtherFailures(t *testing.T) {
	const full = "\nBROKEN  the disk below /tmp/data of broker 1 is 97 % full\n"
	for report, want := range map[string]int{
		"":                       2,
		full + "\nADVICE  other": 0,
		full + "\nRISK  other":   1,
		full + "\nBROKEN  other": 2,
	} {
		out := Output{Stdout: report, Code: 2}.IgnoreHostDisk()
		if out.Code != want {
			t.Errorf("got %+v, want code %d", out, want)
		}
	}
}
