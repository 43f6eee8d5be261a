// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// dataDir returns the data directory of the broker, or its first parent that exists.
func (d *diagnosis) dataDir() string { return nearestExisting(d.cfg.Broker.Store.Root) }

// nearestExisting returns dir, or its closest parent that exists.
func nearestExisting(dir string) string {
	for {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || filepath.Dir(dir) == dir {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func (d *diagnosis) checkDisk() {
	dir := d.dataDir()
	u, err := d.cfg.Env.FS().Usage(dir)
	d.judgeDisk(dir, u, err)
}

const freeInodes = "delete files that are not needed, see 'df -i'"

// judgeDisk adds the finding for the usage of the disk of a directory, or for the error of measuring it.
func (d *diagnosis) judgeDisk(dir string, u vfs.Usage, err error) {
	const check = "disk space"
	if err != nil {
		d.add(check, Failure, "correct --data or storePathRootDir", "%v", err)
		return
	}
	expired, clean, refuse := d.cfg.Broker.Store.Retention.DiskLevels()
	used, text := u.Ratio()*100, fmt.Sprintf("%.0f %% of the disk of %s are used, %s are free", u.Ratio()*100, dir, textvalue.FormatBytes(u.Available))
	const remedy = "free disk space, or reduce fileReservedTime"
	switch {
	case used > float64(refuse):
		d.add(check, Failure, remedy, "%s: messages are refused above %d %%", text, refuse)
	case u.FewInodes():
		level := Warning
		if u.FreeInodes == 0 {
			level = Failure
		}
		d.add(check, level, freeInodes, "%s, but only %d of %d inodes: each new file needs one", text, u.FreeInodes, u.Inodes)
	case used > float64(min(expired, clean)):
		d.add(check, Warning, remedy, "%s: messages are refused above %d %%", text, refuse)
	case u.Available < 2*d.cfg.Broker.Store.LogFileBytes:
		d.add(check, Warning, "use a larger disk, or reduce mappedFileSizeCommitLog", "%s, less than two files of the commit log (%s each)", text, textvalue.FormatBytes(d.cfg.Broker.Store.LogFileBytes))
	default:
		d.add(check, OK, "", "%s", text)
	}
}

const (
	syncs    = 20
	slowSync = 20 * time.Millisecond
)

// checkSync measures how long it takes to write and sync 4 KiB.
func (d *diagnosis) checkSync() {
	const check = "disk speed"
	dir := d.dataDir()
	file, err := os.CreateTemp(dir, "doctor-")
	if err != nil {
		remedy := "give the user that runs the server write permission for the directory"
		if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			remedy = "free disk space or inodes, or raise the quota"
		}
		d.add(check, Failure, remedy, "%v", err)
		return
	}
	defer func() {
		_ = file.Close()
		_ = os.Remove(file.Name())
	}()
	var took []time.Duration
	for range syncs {
		began := time.Now()
		if _, err = file.WriteAt(make([]byte, 4096), 0); err == nil {
			err = file.Sync()
		}
		if err != nil {
			d.add(check, Failure, "check the disk", "%v", err)
			return
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	typical, longest := took[syncs/2].Round(time.Microsecond), took[syncs-1].Round(time.Microsecond)
	if typical > slowSync {
		d.add(check, Warning, "use a faster disk, or flushDiskType=ASYNC_FLUSH if a power failure may lose messages",
			"a sync in %s takes %v (the longest: %v); each message waits for one", dir, typical, longest)
		return
	}
	d.add(check, OK, "", "a sync in %s takes %v (the longest: %v)", dir, typical, longest)
}
