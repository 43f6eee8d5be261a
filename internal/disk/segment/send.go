// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// SendTo is vfs.Sender.SendTo for bytes of one file. It sends nothing if the file system cannot do that, or if the file is gone.
func (f *Files) SendTo(socket uintptr, off int64, n int) (sent int) {
	_ = f.with(off, func(h *handle, at int64) error {
		if file, ok := h.file.(vfs.Sender); ok {
			sent = file.SendTo(socket, at, n)
		}
		return nil
	})
	return sent
}
