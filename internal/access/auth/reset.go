// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// A lost key is replaced through a file in the data directory, because in a cluster only a running server can change the metadata.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// resetFile has the name of a user and its new secret key, each on a line.
const resetFile = "reset-user"

// RequestReset asks the server with a directory to make a user an administrator with a new key, which it returns.
func RequestReset(dir, name string) (secret string, err error) {
	if err := CheckName(name); err != nil {
		return "", err
	}
	secret = NewSecret()
	file, err := os.CreateTemp(dir, resetFile+"-*")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(name + "\n" + secret + "\n")
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), filepath.Join(dir, resetFile))
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return secret, nil
}

// FollowResets applies the requests of RequestReset until ctx ends.
func (d *Directory) FollowResets(ctx context.Context, dir string, interval time.Duration) error {
	var failed faultlog.Fault
	for {
		if err := d.reset(ctx, filepath.Join(dir, resetFile)); err != nil && ctx.Err() == nil {
			failed.FailedBecause(d.cfg.Logger, slog.LevelWarn, "cannot apply 'goddard user reset', retrying; the command must run as the user of the server", err)
		}
		if !sleep.For(ctx, interval) {
			return nil
		}
	}
}

func (d *Directory) reset(ctx context.Context, path string) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	lines := strings.Fields(string(text))
	if len(lines) != 2 {
		return fmt.Errorf("%s is damaged: run the command again", path)
	}
	err = d.Update(ctx, Change{What: "reset the key on the machine of a server", Name: lines[0]}, func(u *User, _ bool) error {
		u.Role, u.Disabled = Admin, false
		u.SetSecret(lines[1], d.Now(), 0)
		return nil
	})
	if err != nil {
		return err
	}
	return os.Remove(path)
}
