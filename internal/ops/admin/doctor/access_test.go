package doctor

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestUnequalAccess(t *testing.T) {
	open, denied := kerr.SecurityDisabled, kerr.ClusterAuthorizationFailed
	for _, test := range []struct {
		responses []error
		disputed  bool
		want      string
	}{
		{responses: []error{nil, nil, nil}},
		{responses: []error{open, open, open}},
		{responses: []error{denied, denied, denied}},
		{responses: []error{nil, nil, open}, want: "brokers [3] have no authorizer"},
		{responses: []error{open, denied, denied}, want: "brokers [1] have no authorizer"},
		{responses: []error{nil, denied, nil}, want: "brokers [2] deny it"},
		{responses: []error{nil, denied, nil}, disputed: true, want: "brokers [2] deny it"},
	} {
		c := healthy()
		for i, response := range test.responses {
			if err := c.Access.add(int32(i+1), response); err != nil {
				t.Fatal(err)
			}
		}
		if test.disputed { // hidden topics must not pass for two metadata histories
			c.Disputes = []Dispute{{What: "topic t", With: []int32{1, 3}, Without: []int32{2}}}
		}
		found := Check(c)
		if test.want == "" && len(found) > 0 || test.want != "" && (len(found) != 1 || !strings.Contains(found[0].Why, test.want)) {
			t.Errorf("%v: %+v", test.responses, found)
		}
	}
	if err := new(Access).add(1, io.EOF); !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}
