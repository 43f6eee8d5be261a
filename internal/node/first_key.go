// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// minFirstKey is the length of the shortest key. Whoever has captured a request can try keys offline.
const minFirstKey = 12

// ReadFirstKey returns the secret key in a file, or "" if the file does not exist.
func ReadFirstKey(path string) (string, error) {
	text, err := textfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("--first-key-file: %w", err)
	}
	secret := strings.TrimSpace(string(text))
	if len(secret) < minFirstKey || len(secret) > 256 || strings.ContainsAny(secret, "\r\n") {
		return "", fmt.Errorf("--first-key-file %s: want one line of %d to 256 characters, as 'goddard key create' writes it", path, minFirstKey)
	}
	return secret, nil
}

// createFirst creates the first administrator, unless the cluster has one.
func (n *node) createFirst(ctx context.Context) error {
	path := n.cfg.Access.FirstKeyFile
	if path == "" {
		secret, err := n.generateFirst(ctx)
		if secret != "" {
			n.cfg.Access.FirstKey(auth.FirstUser, secret)
		}
		return err
	}
	secret, err := ReadFirstKey(path)
	if err != nil {
		return err
	}
	if secret != "" {
		secret, err = n.users.CreateFirst(ctx, secret)
	} else {
		secret, err = n.generateFirstKey(ctx, vfs.Private, path)
	}
	if err == nil && secret != "" {
		n.log.Info("the first administrator was created", "user", auth.FirstUser, "key_file", path)
	}
	return err
}

// generateFirst creates the first administrator with a new key. It returns that key, or "" if there is an administrator.
func (n *node) generateFirst(ctx context.Context) (string, error) {
	path := n.cfg.Access.GeneratedKeyFile
	if path == "" {
		return n.users.CreateFirst(ctx, auth.NewSecret())
	}
	if err := vfs.CreateDir(n.cfg.Env.FS(), filepath.Dir(path)); err != nil {
		return "", err
	}
	return n.generateFirstKey(ctx, n.cfg.Env.PrivateFS(), path)
}

// generateFirstKey writes the key to PATH.pending before the user gets it, so that neither a crash nor a read-only directory loses it. The
// file is renamed if the key is in force. It is removed if another server was first; the result is "" then.
func (n *node) generateFirstKey(ctx context.Context, fsys vfs.FS, path string) (string, error) {
	pending := path + ".pending"
	text, err := vfs.ReadFile(fsys, pending)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	secret := strings.TrimSpace(string(text))
	if secret == "" && n.users.HasAdministrator() {
		return "", nil
	}
	if secret == "" {
		secret = auth.NewSecret()
		if err := vfs.ReplaceFile(fsys, pending, []byte(secret+"\n")); err != nil {
			return "", fmt.Errorf("save its secret key: %w; --first-key-file names another file", err)
		}
	}
	if _, err := n.users.CreateFirst(ctx, secret); err != nil {
		return "", err
	}
	if u, _ := n.users.Find(auth.FirstUser); u.Secret() != secret {
		return "", fsys.Remove(pending)
	}
	return secret, fsys.Rename(pending, path)
}
