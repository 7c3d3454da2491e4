package kube

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// object is a part of a request's body.
type object = map[string]any

// errMissing means that an object does not exist, or that another has taken its name.
var errMissing = errors.New("missing")

// request passes the body of a successful response to read.
func (c *Cluster) request(method, path string, body object, read func(*json.Decoder) error) (err error) {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, apiURL+path, &content)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	if resp.StatusCode < http.StatusMultipleChoices {
		return read(json.NewDecoder(resp.Body))
	}
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusConflict || bytes.Contains(text, []byte("metadata.uid")) {
		return fmt.Errorf("%s is %w", path, errMissing)
	}
	return errors.Join(fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text), err)
}

// call decodes the response into result, unless that is nil.
func (c *Cluster) call(method, path string, body object, result any) error {
	return c.request(method, path, body, func(d *json.Decoder) error {
		if result == nil {
			return nil
		}
		return d.Decode(result)
	})
}

// watch calls handle for every object of a collection, and then for every change, until the test ends.
func watch[T any](c *Cluster, path string, handle func(item T, gone bool) error) {
	c.spawn("the watch of "+path, func() error {
		return c.request(http.MethodGet, path+"?watch=true&resourceVersion=0&timeoutSeconds=86400", nil, func(d *json.Decoder) error {
			for {
				var event struct {
					Type   string
					Object T
				}
				if err := d.Decode(&event); err != nil {
					return err
				}
				if event.Type == "ERROR" {
					return errors.New("the API server ended it")
				}
				if err := handle(event.Object, event.Type == "DELETED"); err != nil {
					return err
				}
			}
		})
	})
}

func ignoreMissing(err error) error {
	if errors.Is(err, errMissing) {
		return nil
	}
	return err
}
