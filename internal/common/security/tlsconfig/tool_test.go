package tlsconfig_test

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"weir/internal/common/security/testcert"
	"weir/internal/common/security/tlsconfig"
)

func TestToolIgnoresWhatItCannotHonour(t *testing.T) {
	stores := testcert.NewCA(t, "ca").Settings(testcert.JKS, testcert.Spec{})
	for _, setting := range []string{
		"ssl.enabled.protocols=TLSv1.1", "ssl.enabled.protocols=TLS", "ssl.protocol=TLSv1", "ssl.cipher.suites=ECDHE-RSA-AES128-GCM-SHA256",
		"ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ssl.endpoint.identification.algorithm=none",
		"ssl.truststore.certificates=x", "ssl.keystore.key=x", "ssl.keystore.certificate.chain=x", "ssl.engine.factory.class=x",
	} {
		var log bytes.Buffer
		key, value, _ := strings.Cut(setting, "=")
		properties := maps.Clone(stores)
		properties[key], properties["ssl.client.auth"] = value, "true"
		conf, err := tlsconfig.Tool(properties, tlsconfig.Environment{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatalf("%s: %v", setting, err)
		}
		versions := conf.MinVersion == tls.VersionTLS12 && conf.MaxVersion == tls.VersionTLS13
		if !versions || conf.InsecureSkipVerify || conf.CipherSuites != nil || conf.RootCAs == nil || len(conf.Certificates) != 1 {
			t.Errorf("%s: %+v", setting, conf)
		}
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "key="+key) {
			t.Errorf("%s: logged %q", setting, &log)
		}
	}
	conf, err := tlsconfig.Tool(map[string]string{"ssl.enabled.protocols": "TLSv1.3"}, tlsconfig.Environment{Logger: slog.New(slog.DiscardHandler)})
	if err != nil || conf.MinVersion != tls.VersionTLS13 {
		t.Errorf("a restriction that can be honoured: %+v, %v", conf, err)
	}
}
