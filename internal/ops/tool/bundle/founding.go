package bundle

import (
	"crypto/rand"
	"fmt"
	"strings"

	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
)

// founding is what the first controllers are formatted with.
type founding struct {
	// Controllers is the value of weir storage format --initial-controllers.
	Controllers string `json:"initialControllers"`
	// Brokers are the addresses at which the cluster shows that it has been founded.
	Brokers []string `json:"brokers"`
	// Admin lets a node check the administrator's password. Nobody can log in with it.
	Admin credential `json:"admin"`
}

type credential struct {
	Name       string `json:"name"`
	Mechanism  int8   `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
}

// newFounding needs a password without commas and quotes.
func newFounding(l *Layout, password string) (founding, error) {
	var voters []string
	for _, node := range l.Nodes {
		if node.Controller {
			directory := uuid.Random(rng.System())
			voters = append(voters, fmt.Sprintf("%d@%s:%s", node.ID, l.address(node.Host, "controller"), directory))
		}
	}
	r, err := format.ParseScram(fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, adminUser, password), rand.Reader)
	admin := credential{r.Name, r.Mechanism, r.Iterations, r.Salt, r.StoredKey, r.ServerKey}
	brokers := l.listAddresses("broker", isBroker)
	return founding{Controllers: strings.Join(voters, ","), Brokers: brokers, Admin: admin}, err
}

func (c credential) record() records.UserScramCredentialRecord {
	r := records.NewUserScramCredentialRecord()
	r.Name, r.Mechanism, r.Iterations = c.Name, c.Mechanism, c.Iterations
	r.Salt, r.StoredKey, r.ServerKey = c.Salt, c.StoredKey, c.ServerKey
	return r
}
