// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func newClusterDeclare() *cobra.Command {
	var confirm command.Confirmation
	var data string
	var isCopy, isOriginal bool
	cmd := &cobra.Command{
		Use:   "declare --data DIRECTORY",
		Short: "Say whether a data directory is a copy or the original",
		Long: "Say whether the data directory of a stopped server is a copy or the original. A copy deletes no tiered\n" +
			"objects or backups of its original. A server notices by itself that its files were copied.\n\n" +
			"Use --copy for a disk snapshot, which a server cannot tell from an original that has a new address.\n" +
			"Use --original after a move to another disk or address, so that old objects are deleted again.",
		Example: "  goddard cluster declare --copy --data /mnt/snapshot/goddard",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if isCopy == isOriginal {
				return command.Usagef("want either --copy or --original")
			}
			stores, err := storesIn(data)
			if err != nil {
				return err
			}
			if err := command.BecomeOwner(data); err != nil {
				return err
			}
			if isCopy {
				return declareStores(cmd, stores, provenance.DeclareCopy, "a copy")
			}
			question := "Are the servers from which this one was copied gone for good?"
			if err := confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
				return err
			}
			return declareStores(cmd, stores, provenance.DeclareOriginal, "the original")
		},
	}
	cmd.Flags().StringVar(&data, "data", command.DefaultData, "data `directory` of the server, or one of its stores")
	cmd.Flags().BoolVar(&isCopy, "copy", false, "give the directory a new identity")
	cmd.Flags().BoolVar(&isOriginal, "original", false, "let the directory replace those from which it was copied")
	confirm.AddTo(cmd)
	return cmd
}

// storesIn returns the stores of a data directory, or the directory itself if it is a store.
func storesIn(data string) (stores []string, err error) {
	entries, err := os.ReadDir(data)
	if err != nil {
		return nil, fmt.Errorf("read the data directory: %w", err)
	}
	dirs := []string{data}
	for _, e := range entries {
		if e.Name() == "store" || strings.HasPrefix(e.Name(), "store-") {
			dirs = append(dirs, filepath.Join(data, e.Name()))
		}
	}
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, "config")); err == nil {
			stores = append(stores, dir)
		}
	}
	if len(stores) == 0 {
		return nil, fmt.Errorf("%s contains no store: name the data directory of a server, or its storePathRootDir", data)
	}
	return stores, nil
}

// declareStores locks all stores, and then calls declare for each.
func declareStores(cmd *cobra.Command, stores []string, declare func(vfs.FS, string) error, result string) error {
	for _, dir := range stores {
		lock, err := vfs.OS.Lock(filepath.Join(dir, "lock"))
		if err != nil {
			return fmt.Errorf("%w: stop the server first", err)
		}
		defer func() { _ = lock.Close() }()
	}
	for _, dir := range stores {
		if err := declare(vfs.OS, dir); err != nil {
			return fmt.Errorf("change the store %s: %w", dir, err)
		}
		cmd.PrintErrf("%s is now %s.\n", dir, result)
	}
	return nil
}
