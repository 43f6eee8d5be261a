// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

func TestKilledProcessLosesPortsAndFiles(t *testing.T) {
	Test(t, func(t *testing.T) {
		want := func(what string, err, want error) {
			if !errors.Is(err, want) {
				t.Fatalf("%s: %v, want %v", what, err, want)
			}
		}
		addr, path := testport.Reserve(t), filepath.Join(t.TempDir(), "file")
		env, kill := Spawn(t)
		_, err := env.Listen(t.Context(), addr)
		want("listen", err, nil)
		_, err = testport.Dial(t, addr)
		want("dial", err, nil)
		_, err = env.FS().Lock(path)
		want("lock", err, nil)
		file, err := env.FS().Open(path, os.O_RDWR)
		want("open", err, nil)
		defer file.Close()

		kill()
		_, err = testport.Dial(t, addr)
		want("dial after the kill", err, syscall.ECONNREFUSED)
		_, err = file.WriteAt([]byte("late"), 0)
		want("write after the kill", err, errKilled)
		want("remove after the kill", env.FS().Remove(path), errKilled)
		lock, err := vfs.OS.Lock(path)
		want("lock after the kill", err, nil)
		want("unlock", lock.Close(), nil)
	})
}
