// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
)

// NewKey returns the command 'goddard key'.
func NewKey() *cobra.Command {
	cmd := &cobra.Command{Use: "key", Short: "Create key files"}
	cmd.AddCommand(&cobra.Command{
		Use:   "create FILE...",
		Short: "Write a new random key to each file",
		Long: "Write a new random key of 256 bits to each file, which only you can read. Such a file serves as a\n" +
			"cluster key, a backup key or the key of the first administrator. An existing file is never replaced.",
		Example: "  goddard key create cluster.key",
		RunE: func(_ *cobra.Command, paths []string) error {
			var errs []error
			for _, path := range paths {
				errs = append(errs, createKey(path))
			}
			return errors.Join(errs...)
		},
	})
	return cmd
}

func createKey(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, and may hold a key that is in use: remove it first, or choose another name", path)
	}
	if err != nil {
		return err
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // It never fails.
	_, err = file.WriteString(hex.EncodeToString(key) + "\n")
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
