// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestLockExcludesOtherBrokers(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	lock, err := Lock(disk, "/data/store")
	if err != nil {
		t.Fatal(err)
	}
	_, err = Lock(disk, "/data/store")
	if !errors.Is(err, vfs.ErrLocked) || !strings.Contains(err.Error(), "/data/store is in use by another broker") {
		t.Errorf("second lock of the directory: %v", err)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	if lock, err = Lock(disk, "/data/store"); err != nil {
		t.Fatalf("lock after the first one was released: %v", err)
	}
	lock.Close()
}
