// Package backend turns a node's settings into an archive. The store is named by weir.remote.storage.url, or by the
// class and the keys of Aiven's plug-in or of Kafka's LocalTieredStorage.
//
//	backend.go  Parse and Open
//	url.go      the URL
//	plugin.go   the keys behind rsm.config.
//	secrets.go  the files of credentials and key pairs
package backend

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
)

const (
	keyClass         = "remote.log.storage.manager.class.name"
	keyMetadataClass = "remote.log.metadata.manager.class.name"

	aivenClass    = "io.aiven.kafka.tieredstorage.RemoteStorageManager"
	localClass    = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"
	metadataClass = "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager"

	localPrefix = "kafka-tiered-storage/"
)

// Settings describe a store and the layout in it.
type Settings struct {
	// Warnings name the settings that have no effect. Open may add to them.
	Warnings []config.Warning

	archive   archive.Options
	directory string // if empty, the store is a bucket
	bucket    s3.Options
	keyPairs  keyPairs
}

// Parse reads the settings of a broker that has tiered storage on. It opens no file and no connection.
// The error is a *config.Error, and shows no secret.
func Parse(static *config.Static) (*Settings, error) {
	s := new(Settings)
	k := &keys{static: static, unread: static.StorageManagerSettings()}
	url, class := static.String(config.KeyStoreURL), static.String(keyClass)
	switch {
	case static.String(keyMetadataClass) != metadataClass:
		return nil, static.Refuse(keyMetadataClass, "Weir runs no Java classes, and keeps this metadata only in the topic __remote_log_metadata")
	case url != "" && class != "":
		return nil, static.Refuse(keyClass, config.KeyStoreURL+" also names a store; remove one of the two settings")
	case url != "":
		if err := s.parseURL(url); err != nil {
			return nil, static.Refuse(config.KeyStoreURL, err.Error())
		}
		k.refuseOtherPlace()
	case class == aivenClass:
		s.readAivenPlace(k)
	case class == localClass:
		s.readLocalPlace(k)
	case class == "":
		return nil, static.Refuse("remote.log.storage.system.enable", "tiered storage needs a store; example: "+config.KeyStoreURL+"=s3://bucket/prefix")
	default:
		return nil, static.Refuse(keyClass, "Weir runs no Java classes, and knows only the layouts of "+aivenClass+" and "+localClass)
	}
	return s.readRest(k)
}

// ParseURL is Parse for a store that a command names. Only the keys behind rsm.config. are read from the settings.
func ParseURL(url string, static *config.Static) (*Settings, error) {
	if !strings.HasPrefix(url, "file:") && strings.Contains(url, "@") {
		return nil, errors.New("it must not hold credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead")
	}
	s := new(Settings)
	if err := s.parseURL(url); err != nil {
		return nil, err
	}
	if s.archive.Layout != archive.Aiven {
		return nil, errors.New("the parameter layout is only for tiered storage")
	}
	return s.readRest(&keys{static: static, unread: static.StorageManagerSettings()})
}

// Directory returns the store's directory, or "" for a bucket.
func (s *Settings) Directory() string { return s.directory }

// readRest reads all but the place of the store.
func (s *Settings) readRest(k *keys) (*Settings, error) {
	if s.archive.Layout == archive.Aiven {
		s.readFormat(k)
	}
	if s.directory == "" {
		s.readAccess(k)
	}
	if k.err != nil {
		return nil, k.err
	}
	for _, name := range slices.Sorted(maps.Keys(k.unread)) {
		if !isHarmless(name) {
			s.Warnings = append(s.Warnings, config.Warning{Key: k.fullName(name), Ignored: true,
				Message: k.fullName(name) + " has no effect: Weir does not know it for this store"})
		}
	}
	return s, nil
}

// Open reads the files of encryption keys, and returns the archive without contacting its store.
func (s *Settings) Open(fsys vfs.FS) (*archive.Archive, error) {
	objects, o, err := s.OpenStore(fsys)
	if err != nil {
		return nil, err
	}
	return archive.New(objects, o), nil
}

// OpenStore is Open for a caller with its own layout.
func (s *Settings) OpenStore(fsys vfs.FS) (store.Creator, archive.Options, error) {
	o := s.archive
	var err error
	if o.Keys, err = s.keyPairs.load(); err != nil {
		return nil, o, err
	}
	if s.directory != "" {
		return store.NewDirectory(fsys, s.directory), o, nil
	}
	bucket := s.bucket
	bucket.Prefix = o.Prefix
	if bucket.Authorities, err = readAuthorities(); err != nil { // the variable may be meant for another program
		s.Warnings = append(s.Warnings, config.Warning{Key: "AWS_CA_BUNDLE", Ignored: true, Message: err.Error()})
	}
	objects, err := s3.New(bucket)
	if err != nil {
		return nil, o, errors.New(s.String() + ": " + err.Error())
	}
	return objects, o, nil
}
