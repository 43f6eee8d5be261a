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

// checkJavaStore returns an error if a broker that was given no directory would start empty, although RocketMQ has messages
// in its default directory, $HOME/store. The broker would register under the old name, and hide those messages.
func (f *serverFlags) checkJavaStore(s *settings, flags *pflag.FlagSet) error {
	home, err := os.UserHomeDir()
	if s.node.Broker == nil || err != nil || f.dev.on || flags.Changed("data") {
		return nil
	}
	source, _ := s.loaded.Source(config.Target{Config: s.node.Broker}, "storePathRootDir")
	other := filepath.Join(home, "store")
	if source != config.FromDefault || !config.HasMessages(filepath.Join(other, "commitlog")) || s.node.HasUsedStore() {
		return nil
	}
	return fmt.Errorf("the broker would start without messages in %s, although RocketMQ's store %s has some: to continue with "+
		"them, add --set storePathRootDir=%[2]s; to start empty, name a directory with --data", s.node.Broker.Store.Root, other)
}
