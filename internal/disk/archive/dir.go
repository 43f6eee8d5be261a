// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// dirBucket is a Bucket with one file per object. Only its owner can read the files.
type dirBucket struct{ root string }

func (b dirBucket) path(name string) string { return filepath.Join(b.root, filepath.FromSlash(name)) }

// Put writes a hidden file, syncs it and renames it.
func (b dirBucket) Put(ctx context.Context, name string, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	path := b.path(name)
	dir := filepath.Dir(path)
	if err := vfs.CreateDir(vfs.OS, dir); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".upload-*")
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close(), ctx.Err()); err == nil { // the caller may have changed data since ctx has ended
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return err
	}
	return vfs.SyncDirs(vfs.OS, dir)
}

func (b dirBucket) Get(ctx context.Context, name string, offset, size int64) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := os.Open(b.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrMissing
	}
	if err != nil {
		return nil, err
	}
	if size < 0 {
		size = math.MaxInt64 - offset
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(f, offset, size), f}, nil
}

func (b dirBucket) List(ctx context.Context, dir string, use func(name string, size int64) error) error {
	entries, err := os.ReadDir(b.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := ctx.Err(); err != nil {
			return err
		}
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		info, err := os.Stat(b.path(dir + e.Name()))
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
			continue
		case err == nil && info.IsDir():
			err = b.List(ctx, dir+e.Name()+"/", use)
		case err == nil:
			err = use(dir+e.Name(), info.Size())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b dirBucket) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := os.Remove(b.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
