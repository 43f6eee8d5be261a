// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// These are the tags under which the stand-in for the kubelet knows the two images.
const (
	newTag      = "test"
	releasedTag = "1.5.0"
)

// image is an unpacked container image.
type image struct {
	dir    string
	Config struct {
		Entrypoint, Cmd, Env []string
		WorkingDir           string
	}
}

// loadImage unpacks the one file for "docker load" that tools/package has written to a directory.
func loadImage(from string) (*image, error) {
	paths, _ := filepath.Glob(filepath.Join(from, "*.image.tar"))
	if len(paths) != 1 {
		return nil, fmt.Errorf("%q has %d images, want one: run make chart", from, len(paths))
	}
	archive, err := os.ReadFile(paths[0])
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	err = eachFile(bytes.NewReader(archive), func(h *tar.Header, content []byte) error {
		files[h.Name] = content
		return nil
	})
	if err != nil {
		return nil, err
	}
	var manifests [1]struct {
		Config string
		Layers []string
	}
	if err := json.Unmarshal(files["manifest.json"], &manifests); err != nil {
		return nil, err
	}
	img := new(image)
	if err := json.Unmarshal(files[manifests[0].Config], img); err != nil {
		return nil, err
	}
	if img.dir, err = os.MkdirTemp(workDir, "image"); err != nil {
		return nil, err
	}
	for _, name := range manifests[0].Layers {
		layer, err := gzip.NewReader(bytes.NewReader(files[name]))
		if err != nil {
			return nil, err
		}
		if err := eachFile(layer, img.addFile); err != nil {
			return nil, err
		}
	}
	return img, os.Chmod(img.dir, 0o755)
}

func (img *image) addFile(h *tar.Header, content []byte) error {
	path := filepath.Join(img.dir, h.Name)
	var err error
	if h.Typeflag == tar.TypeDir {
		err = os.Mkdir(path, 0o700)
	} else {
		err = os.WriteFile(path, content, 0o600)
	}
	return errors.Join(err, os.Chown(path, h.Uid, h.Gid), os.Chmod(path, h.FileInfo().Mode()))
}

func eachFile(archive io.Reader, visit func(*tar.Header, []byte) error) error {
	r := tar.NewReader(archive)
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		content, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		if err := visit(h, content); err != nil {
			return err
		}
	}
}
