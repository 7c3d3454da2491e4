package backend

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
)

// String names the store and holds no secret.
func (s *Settings) String() string {
	switch {
	case s.directory != "":
		return "file://" + path.Join(s.directory, s.archive.Prefix)
	case s.bucket.Endpoint != nil:
		return "s3://" + s.bucket.Bucket + "/" + s.archive.Prefix + " at " + s.bucket.Endpoint.String()
	}
	return "s3://" + s.bucket.Bucket + "/" + s.archive.Prefix
}

func (s *Settings) parseURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Opaque != "" || u.Fragment != "" || u.Scheme != "s3" && u.Scheme != "file" {
		return errors.New("not of the form s3://bucket/prefix or file:///directory; for another server than Amazon's add ?endpoint=https://host:port")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return errors.New("its parameters are not of the form name=value&name=value")
	}
	if u.Scheme == "file" {
		if u.Host != "" || !path.IsAbs(u.Path) {
			return errors.New("a directory needs three slashes and an absolute path, as in file:///var/lib/tiered")
		}
		s.directory = u.Path
	} else {
		if prefix := strings.Trim(u.Path, "/"); prefix != "" {
			s.archive.Prefix = prefix + "/"
		}
		if err := errors.Join(s.setBucket(u.Host), checkPrefix(s.archive.Prefix)); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if len(query[name]) > 1 {
			return fmt.Errorf("the parameter %q is given twice", name)
		}
		if err := s.setParameter(name, query.Get(name)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Settings) setParameter(name, value string) (err error) {
	switch inBucket := s.directory == ""; {
	case name == "layout" && value == "aiven":
	case name == "layout" && value == "local":
		s.archive.Layout, s.archive.Prefix = archive.Local, s.archive.Prefix+localPrefix
	case name == "layout":
		return errors.New("layout must be aiven or local")
	case name == "endpoint" && inBucket:
		s.bucket.Endpoint, err = parseEndpoint(value)
	case name == "region" && inBucket:
		s.bucket.Region = value
	case name == "path-style" && inBucket:
		s.bucket.PathStyle = new(bool)
		if *s.bucket.PathStyle, err = strconv.ParseBool(value); err != nil {
			return errors.New("path-style must be true or false")
		}
	default:
		return fmt.Errorf("unknown parameter %q; allowed: layout, and for s3 also endpoint, region and path-style", name)
	}
	return err
}

func (s *Settings) setBucket(name string) error {
	if !regexp.MustCompile(`^[A-Za-z0-9][\w.-]{1,61}[A-Za-z0-9]$`).MatchString(name) {
		return errors.New("a bucket's name has 3 to 63 letters, digits, dots and hyphens; the server's address belongs in the endpoint")
	}
	s.bucket.Bucket = name
	return nil
}

func checkPrefix(prefix string) error {
	if store.CheckKey(prefix+"x") != nil {
		return errors.New(`the prefix has a part that is empty, "." or "..", or a control character`)
	}
	return nil
}

func parseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/")+u.RawQuery != "" {
		return nil, errors.New("the endpoint must be of the form https://host:port or http://host:port")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, nil
}
