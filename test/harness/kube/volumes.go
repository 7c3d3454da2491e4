package kube

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
)

// files maps names to contents.
type files map[string]string

func (f files) get(key string) (string, error) {
	if content, ok := f[key]; ok {
		return content, nil
	}
	return "", fmt.Errorf("the key %s is %w", key, errMissing)
}

// createVolumes makes a folder for each volume. That of a claim is named after its UID, so a recreated claim is empty.
func (w *worker) createVolumes() error {
	w.folders = map[string]string{}
	for _, v := range w.spec.Volumes {
		dir, mode := filepath.Join(w.dir, "volumes", v.Name), fs.FileMode(0o777)
		if v.PersistentVolumeClaim != nil {
			var claim struct{ Metadata metadata }
			if err := w.cluster.call(http.MethodGet, w.path("persistentvolumeclaims", v.PersistentVolumeClaim.ClaimName), nil, &claim); err != nil {
				return err
			}
			if claim.Metadata.DeletionGracePeriodSeconds != nil {
				return fmt.Errorf("a new claim %s is %w", claim.Metadata.Name, errMissing)
			}
			dir, mode = filepath.Join(w.cluster.dir, claim.Metadata.UID), 0o775
		}
		w.folders[v.Name] = dir
		if err := errors.Join(os.MkdirAll(dir, mode), os.Chown(dir, 0, w.spec.SecurityContext.FSGroup), os.Chmod(dir, mode|fs.ModeSetgid)); err != nil {
			return err
		}
	}
	return nil
}

// refreshFiles updates the volumes whose files come from the API server.
func (w *worker) refreshFiles() error {
	for _, v := range w.spec.Volumes {
		var sources []projection
		var mode fs.FileMode
		switch single := cmp.Or(v.ConfigMap, v.Secret, v.DownwardAPI); {
		case single != nil:
			sources, mode = []projection{v.projection}, single.DefaultMode
		case v.Projected != nil:
			sources, mode = v.Projected.Sources, v.Projected.DefaultMode
		default:
			continue
		}
		if w.spec.SecurityContext.FSGroup != 0 {
			mode |= 0o440
		}
		all := files{}
		for _, source := range sources {
			some, err := w.project(source)
			if err != nil {
				return err
			}
			maps.Copy(all, some)
		}
		if err := all.publish(w.folders[v.Name], mode); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) project(p projection) (data files, err error) {
	source := cmp.Or(p.ConfigMap, p.Secret, p.DownwardAPI)
	switch {
	case p.ServiceAccountToken != nil:
		err = w.requestToken(p.ServiceAccountToken.ExpirationSeconds)
		return files{p.ServiceAccountToken.Path: w.token}, err
	case p.Secret != nil:
		data, err = w.readSecret(cmp.Or(source.SecretName, source.Name))
	case p.ConfigMap != nil:
		err = w.cluster.call(http.MethodGet, w.path("configmaps", source.Name), nil, &struct{ Data *files }{&data})
	}
	if err != nil || len(source.Items) == 0 {
		return data, err
	}
	selected := files{}
	for _, item := range source.Items {
		if p.DownwardAPI != nil {
			selected[item.Path], err = w.readField(item.FieldRef)
		} else {
			selected[item.Path], err = data.get(item.Key)
		}
		if err != nil {
			return nil, err
		}
	}
	return selected, nil
}

// requestToken gets the token of the pod's service account, which is never renewed.
func (w *worker) requestToken(lifetime seconds) error {
	if w.token != "" {
		return nil
	}
	var response struct{ Status struct{ Token string } }
	spec := object{"expirationSeconds": lifetime, "boundObjectRef": object{"apiVersion": "v1", "kind": "Pod", "name": w.meta.Name, "uid": w.meta.UID}}
	err := w.cluster.call(http.MethodPost, w.path("serviceaccounts", w.spec.ServiceAccountName)+"/token", object{"spec": spec}, &response)
	w.token = response.Status.Token
	return err
}

func (w *worker) readSecret(name string) (files, error) {
	var secret struct{ Data map[string][]byte }
	err := w.cluster.call(http.MethodGet, w.path("secrets", name), nil, &secret)
	data := files{}
	for key, content := range secret.Data {
		data[key] = string(content)
	}
	return data, err
}

// publish changes all files at once, as a kubelet does: each is a link into ..data, which is a link to the current version.
func (f files) publish(dir string, mode fs.FileMode) error {
	version := fmt.Sprintf("..%x", sha256.Sum256(fmt.Appendf(nil, "%q", f)))
	if err := os.Mkdir(filepath.Join(dir, version), 0o755); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	var errs []error
	for name, content := range f {
		errs = append(errs, os.WriteFile(filepath.Join(dir, version, name), []byte(content), mode))
		if err := os.Symlink("..data/"+name, filepath.Join(dir, name)); !errors.Is(err, fs.ErrExist) {
			errs = append(errs, err)
		}
	}
	errs = append(errs, os.Symlink(version, dir+"/..next"), os.Rename(dir+"/..next", dir+"/..data"))
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if _, current := f[entry.Name()]; !current && entry.Name() != "..data" && entry.Name() != version {
			errs = append(errs, os.RemoveAll(filepath.Join(dir, entry.Name())))
		}
	}
	return errors.Join(append(errs, err)...)
}
