package s3

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// maxRoleChain ends a cycle of source profiles.
const maxRoleChain = 8

// readProfile merges a profile's keys in Amazon's two shared files.
func readProfile(name string) (map[string]string, error) {
	keys, home := map[string]string{}, filepath.Join(cmp.Or(os.Getenv("HOME"), "/"), ".aws")
	config, err := ini.LooseLoad(cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, "config")))
	secrets, secretsErr := ini.LooseLoad(cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(home, "credentials")))
	if err != nil || secretsErr != nil { // the parser's error may quote a secret
		return nil, errors.New("a shared file is unreadable")
	}
	if name == "default" {
		keys = config.Section(name).KeysHash()
	}
	maps.Copy(keys, config.Section("profile "+name).KeysHash())
	maps.Copy(keys, secrets.Section(name).KeysHash())
	return keys, nil
}

// newProfileRole returns the provider for a profile's role_arn, which minio ignores, or nil if there is none.
func (c *chain) newProfileRole(cc *credentials.CredContext, name string, depth int) (credentials.Provider, error) {
	p, err := readProfile(name)
	if err != nil || p["role_arn"] == "" {
		return nil, err
	}
	region := cmp.Or(p["region"], c.region, fallbackRegion)
	endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), "https://"+amazonHost("sts", region))
	if file := p["web_identity_token_file"]; file != "" {
		return &credentials.STSWebIdentity{STSEndpoint: endpoint, RoleARN: p["role_arn"], GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
			token, err := os.ReadFile(file)
			return &credentials.WebIdentityToken{Token: string(token)}, err
		}}, nil
	}
	var source credentials.Provider
	switch from, kind := p["source_profile"], p["credential_source"]; {
	case from != "" && from != name && depth < maxRoleChain:
		if source, err = c.newProfileRole(cc, from, depth+1); err != nil {
			return nil, err
		}
		fallthrough
	case from == name:
		source = cmp.Or[credentials.Provider](source, &credentials.FileAWSCredentials{Profile: from})
	case kind == "Environment":
		source = c.newProvider(Environment)
	case (kind == "Ec2InstanceMetadata" || kind == "EcsContainer") && c.hasRole:
		source = c.newProvider(Role)
	default:
		return nil, fmt.Errorf("profile %s has no usable source_profile or credential_source", name)
	}
	k, err := source.RetrieveWithCredContext(cc)
	if err != nil {
		return nil, fmt.Errorf("the source of profile %s: %w", name, err)
	}
	return &credentials.STSAssumeRole{STSEndpoint: endpoint, Options: credentials.STSAssumeRoleOptions{
		AccessKey: k.AccessKeyID, SecretKey: k.SecretAccessKey, SessionToken: k.SessionToken, Location: region,
		RoleARN: p["role_arn"], RoleSessionName: cmp.Or(p["role_session_name"], "weir"), ExternalID: p["external_id"],
	}}, nil
}
