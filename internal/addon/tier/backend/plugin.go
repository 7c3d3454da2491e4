package backend

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/config"
)

const (
	s3Backend        = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
	directoryBackend = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
)

// keys reads the settings behind rsm.config., and keeps the first error.
type keys struct {
	static *config.Static
	unread map[string]string
	err    error
}

func (k *keys) fullName(name string) string {
	return k.static.String("remote.log.storage.manager.impl.prefix") + name
}

func (k *keys) refuse(name, reason string) {
	if k.err == nil {
		k.err = k.static.Refuse(k.fullName(name), reason)
	}
}

func (k *keys) check(name string, err error) {
	if err != nil {
		k.refuse(name, err.Error())
	}
}

func (k *keys) text(name string) string {
	value := k.unread[name]
	delete(k.unread, name)
	return value
}

func (k *keys) required(name string) string {
	value := k.text(name)
	if value == "" {
		k.refuse(name, "tiered storage needs a value for "+k.fullName(name))
	}
	return value
}

func (k *keys) flag(name string, otherwise bool) bool {
	value := strings.ToLower(k.text(name))
	if value != "" && value != "true" && value != "false" {
		k.refuse(name, "neither true nor false")
	}
	return value == "true" || value == "" && otherwise
}

// number returns 0 for a key that is not set.
func (k *keys) number(name string, low, high int64) int64 {
	value := k.text(name)
	n, err := strconv.ParseInt(value, 10, 64)
	if value != "" && (err != nil || n < low || n > high) {
		k.refuse(name, fmt.Sprintf("not a number from %d to %d", low, high))
	}
	return n
}

// refuseOtherPlace keeps a second description of the store from being silently overruled by the URL.
func (k *keys) refuseOtherPlace() {
	for _, name := range []string{"storage.backend.class", "storage.root", "storage.s3.bucket.name", "storage.s3.endpoint.url",
		"storage.s3.region", "storage.s3.path.style.access.enabled", "key.prefix", "dir"} {
		if k.text(name) != "" {
			k.refuse(name, config.KeyStoreURL+" already says where the store is; remove one of the two settings")
		}
	}
}

// isHarmless reports the keys that tune parts of the plug-ins which Weir does not have, or that ask for what it always does.
func isHarmless(name string) bool {
	return strings.HasPrefix(name, "fetch.") || strings.HasPrefix(name, "metrics.") || slices.Contains([]string{"broker.id",
		"storage.overwrite.enabled", "storage.aws.checksum.check.enabled", "storage.s3.legacy.md5.plugin.enabled"}, name)
}

func (s *Settings) readLocalPlace(k *keys) {
	s.directory, s.archive.Layout, s.archive.Prefix = k.required("dir"), archive.Local, localPrefix
	if !k.flag("delete.enable", true) {
		k.refuse("delete.enable", "Weir would delete expired segments all the same; use retention.ms=-1 to keep them")
	}
}

func (s *Settings) readAivenPlace(k *keys) {
	s.archive.Prefix = k.text("key.prefix")
	k.check("key.prefix", checkPrefix(s.archive.Prefix))
	switch k.required("storage.backend.class") {
	case directoryBackend:
		s.directory = k.required("storage.root")
	case s3Backend:
		k.check("storage.s3.bucket.name", s.setBucket(k.required("storage.s3.bucket.name")))
		s.bucket.Region = k.text("storage.s3.region")
		if endpoint := k.text("storage.s3.endpoint.url"); endpoint != "" {
			k.check("storage.s3.endpoint.url", s.setParameter("endpoint", endpoint))
		}
		if name := "storage.s3.path.style.access.enabled"; k.unread[name] != "" {
			s.bucket.PathStyle = new(k.flag(name, false))
		}
	default:
		k.refuse("storage.backend.class", "Weir has no client for Google Cloud Storage, Azure or other backends; allowed: "+s3Backend+", "+directoryBackend)
	}
}

func (s *Settings) readFormat(k *keys) {
	if format := k.text("segment.format"); format != "" && !strings.EqualFold(format, "kafka") {
		k.refuse("segment.format", "Weir does not read or write the Iceberg format; allowed: kafka")
	}
	o := &s.archive
	o.Compress, o.SkipCompressed = k.flag("compression.enabled", false), k.flag("compression.heuristic.enabled", false)
	largest := int64(math.MaxInt32 / 2)
	encrypt := k.flag("encryption.enabled", false)
	if encrypt || o.Compress {
		largest = layout.MaxChunkBytes
	}
	o.ChunkBytes = k.number("chunk.size", 1, largest)
	if encrypt {
		s.keyPairs = readKeyPairs(k)
	}
	const fields = "custom.metadata.fields.include"
	for field := range strings.SplitSeq(k.text(fields), ",") {
		switch strings.TrimSpace(field) {
		case "":
		case "REMOTE_SIZE":
			o.RecordBytes = true
		case "OBJECT_PREFIX":
			o.RecordPrefix = true
		case "OBJECT_KEY":
			o.RecordKey = true
		default:
			k.refuse(fields, "the fields are REMOTE_SIZE, OBJECT_PREFIX and OBJECT_KEY")
		}
	}
}

// readAccess reads how a bucket is reached. The variables are those of Amazon's clients.
func (s *Settings) readAccess(k *keys) {
	b := &s.bucket
	b.Region = cmp.Or(b.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	if endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")); b.Endpoint == nil && endpoint != "" {
		if err := s.setParameter("endpoint", endpoint); err != nil {
			k.refuse("storage.s3.endpoint.url", "AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL: "+err.Error())
		}
	}
	b.SkipTLSVerify = !k.flag("storage.aws.certificate.check.enabled", true)
	b.StorageClass = k.text("storage.s3.storage.class")
	b.PartBytes = int(k.number("storage.s3.multipart.upload.part.size", s3.MinPartBytes, math.MaxInt32))
	b.RequestTimeout = time.Duration(min(k.number("storage.s3.api.call.timeout", 1, math.MaxInt64), math.MaxInt32)) * time.Millisecond
	b.AttemptTimeout = time.Duration(min(k.number("storage.s3.api.call.attempt.timeout", 1, math.MaxInt64), math.MaxInt32)) * time.Millisecond
	b.Credentials = readCredentials(k)
}
