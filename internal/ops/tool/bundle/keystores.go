package bundle

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
)

// keystoreFiles name a key with its certificate, and the authorities that must accept it.
type keystoreFiles struct{ keys, trust string }

func (in *installation) listKeystores() []keystoreFiles {
	stores := []keystoreFiles{{nodeKeyFile, authorityFile}}
	if in.files[clientKeyFile] != nil {
		stores = append(stores, keystoreFiles{clientKeyFile, clientAuthorityFile})
	}
	return stores
}

// checkKeystore checks a certificate of the bundle against the authorities in a directory.
func (in *installation) checkKeystore(store keystoreFiles, trustDir string) error {
	path, trustPath := filepath.Join(in.Bundle, store.keys), filepath.Join(trustDir, store.trust)
	pair, err := readPair(path, path)
	if err != nil {
		return err
	}
	authorities, err := readAuthorities(trustPath)
	if err != nil {
		return err
	}
	if err := verify(pair, authorities, []string{in.Host}, in.Now); err != nil {
		return failf("check this machine's clock and "+trustPath+"; weir cluster renew makes new certificates",
			"%s: %v", path, err)
	}
	return nil
}

// renewKeys leaves everything else alone. The operator may have edited the other files, and a directory that looks
// empty may be a disk that is not mounted.
func (in *installation) renewKeys() error {
	renewed := files{}
	for _, store := range in.listKeystores() {
		isNewer, err := in.isNewer(store.keys)
		if err != nil {
			return err
		}
		if !isNewer {
			continue
		}
		if err := in.checkKeystore(store, in.ConfigDir); err != nil {
			return err
		}
		renewed[store.keys] = in.files[store.keys]
	}
	if err := renewed.writeBelow(in.ConfigDir, "", in.service.access()); err != nil {
		return err
	}
	if len(renewed) == 0 {
		in.env.Printf("This machine is %s already, and the bundle has no newer certificate.\n", in.identity)
	} else {
		in.env.Printf("Renewed the certificates in %s. A running node uses them within seconds.\n", in.ConfigDir)
	}
	in.env.Printf("%s and the data stay as they are.\n", filepath.Join(in.ConfigDir, settingsFile))
	return nil
}

// isNewer keeps an outdated bundle from undoing a renewal.
func (in *installation) isNewer(name string) (bool, error) {
	path, target := filepath.Join(in.Bundle, name), filepath.Join(in.ConfigDir, name)
	pair, err := readPair(path, path)
	if err != nil {
		return false, err
	}
	old, err := readPair(target, target)
	if err != nil {
		in.env.Hint("the installed certificate cannot be used: %v", err)
		return true, nil
	}
	return !pair.Leaf.Equal(old.Leaf) && !pair.Leaf.NotBefore.Before(old.Leaf.NotBefore), nil
}

// readClientTLS returns the configuration with which a bundle's node connects to the others.
func readClientTLS(dir string) (*tls.Config, error) {
	path := filepath.Join(dir, nodeKeyFile)
	pair, err := readPair(path, path)
	if err != nil {
		return nil, err
	}
	authorities, err := readAuthorities(filepath.Join(dir, authorityFile))
	conf := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	conf.RootCAs.AppendCertsFromPEM(authorities)
	return conf, err
}
