// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/config"
)

// imageStores are RocketMQ's default directories in Apache's image, and in older images that run as root.
var imageStores = []string{"/home/rocketmq/store", "/root/store"}

// checkJavaStore returns an error if a broker that was given no directory would start empty beside RocketMQ's default
// one. The broker would register under the old name, and hide the messages there.
//
// GODDARD_DATA is no such choice, because Goddard's image sets it. That image has none of volumes, so an existing one is
// mounted. It is refused even if it is empty, because the messages would not outlive the container.
func (f *serverFlags) checkJavaStore(s *settings, flags *pflag.FlagSet, volumes []string) error {
	if s.node.Broker == nil || f.dev.on || (flags.Changed("data") && !f.byEnv["data"]) {
		return nil
	}
	source, _ := s.loaded.Source(config.Target{Config: s.node.Broker}, "storePathRootDir")
	if source != config.FromDefault || s.node.HasUsedStore() {
		return nil
	}
	own := s.node.Broker.Store.Root
	if home, err := os.UserHomeDir(); err == nil && config.HasMessages(filepath.Join(home, "store", "commitlog")) {
		return fmt.Errorf("the broker would start without messages in %s, although RocketMQ's store %s has some: to continue with "+
			"them, add --set storePathRootDir=%[2]s; to start empty, name a directory with --data", own, filepath.Join(home, "store"))
	}
	for _, volume := range volumes {
		if f.byEnv["data"] && isOtherDirectory(volume, own) {
			return fmt.Errorf("the broker would start empty in %s, and not use RocketMQ's store %s: mount that volume at %[1]s, or add "+
				"--set storePathRootDir=%[2]s, and run as a user who may write there; to start empty, name a directory with --data",
				own, volume)
		}
	}
	return nil
}

// isOtherDirectory reports whether dir exists, and is not the directory own under another name.
func isOtherDirectory(dir, own string) bool {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	ownInfo, err := os.Stat(own)
	return err != nil || !os.SameFile(info, ownInfo)
}
