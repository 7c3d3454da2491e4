package wire

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func scramCases() []testCase {
	return []testCase{
		{name: "scram-credentials", run: scramCredentials},
		{name: "token-plaintext", run: tokensNotAllowed},
	}
}

// alterScram takes "USER MECHANISM ITERATIONS" to set a credential and "-USER MECHANISM" to delete one.
func alterScram(changes ...string) *kmsg.AlterUserSCRAMCredentialsRequest {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, text := range changes {
		w := strings.Split(text, " ")
		mechanism, _ := strconv.Atoi(w[1])
		if user, ok := strings.CutPrefix(w[0], "-"); ok {
			req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: int8(mechanism)})
			continue
		}
		iterations, _ := strconv.Atoi(w[2])
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: w[0], Mechanism: int8(mechanism), Iterations: int32(iterations), Salt: []byte("salt"), SaltedPassword: []byte("salted"),
		})
	}
	return req
}

func describeScram(users ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, user := range users {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: user})
	}
	return req
}

func (s *session) changeScram(changes ...string) {
	s.Helper()
	s.do(strings.Join(changes, ", "), alterScram(changes...), 0)
}

func (s *session) listScram(what string, req *kmsg.DescribeUserSCRAMCredentialsRequest) {
	s.Helper()
	s.awaitApplied()
	res := s.ask(req, 0).(*kmsg.DescribeUserSCRAMCredentialsResponse)
	slices.SortFunc(res.Results, func(a, b kmsg.DescribeUserSCRAMCredentialsResponseResult) int { return cmp.Compare(a.User, b.User) })
	for _, r := range res.Results {
		slices.SortFunc(r.CredentialInfos, byText)
	}
	s.show(what, res)
}

func scramCredentials(s *session) {
	s.listScram("none yet", describeScram())
	s.changeScram("a 1 4096", "b 2 16384")
	s.changeScram("a 2 5000")
	s.changeScram(" 1 4096", "c 0 4096", "d 3 4096", "e 1 4095", "f 2 16385", "g 1 -1", "h 3 1")
	s.changeScram("- 1", "-c 1", "-a 0", "-b 1")
	s.changeScram("c 1 4096", "c 2 4096", "-a 1", "-a 2", "-b 2", "b 1 4096")
	s.changeScram("c 1 1", "c 2 4096", "d 2 4096", "d 1 1", "-e 1", "e 1 4096")
	s.changeScram()
	noSalt, noPassword := alterScram("no-salt 1 4096"), alterScram("no-password 1 4096")
	noSalt.Upsertions[0].Salt, noPassword.Upsertions[0].SaltedPassword = nil, nil
	s.do("an empty salt", noSalt, 0)
	s.hiding("ErrorMessage").do("an empty salted password", noPassword, 0) // Kafka has no message
	s.hide["ErrorMessage"] = false
	s.listScram("null", describeScram())
	s.listScram("empty", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}})
	s.listScram("unknown, empty and repeated", describeScram("a", "nobody", "", "b", "b", "x", "x"))
	s.c = s.dialTo(s.node.ctl)
	s.changeScram("-a 1", "-b 2", "-no-salt 1")
	s.c = s.dial()
	s.listScram("at the end", describeScram())
}
