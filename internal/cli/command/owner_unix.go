// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix

package command

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// BecomeOwner changes the user of this process from root to the owner of a directory. The server could not read files there that belong to
// root.
func BecomeOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return nil // the next access to the directory fails, too
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	gid := int(owner.Gid)
	return errors.Join(syscall.Setgroups([]int{gid}), syscall.Setgid(gid), syscall.Setuid(int(owner.Uid)))
}

// GiveToOwner gives everything in a directory to the owner of the directory, if this process runs as root. Unlike after BecomeOwner, the
// process can read the files of root until then.
func GiveToOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // the owner could put links there
	if err != nil {
		return err
	}
	return errors.Join(fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if path == "lost+found" {
			return fs.SkipDir
		}
		if err != nil {
			return err
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	}), root.Close())
}
