// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

// This file implements --dev, the mode for development and tests. The data of such a server and that of any other are
// kept apart: a server with --dev marks its store, and each kind of server refuses the store of the other.

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/config/devsettings"
	"github.com/goddard-mq/goddard/internal/disk/devdisk"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// devMarkFile is the name of the file that marks a store as created with --dev.
const devMarkFile = "development"

const devMarkText = "This store belongs to 'goddard server --dev'. No other server opens it.\n"

// diskLevelKeys are the settings that limit the usage of the disk in percent.
var diskLevelKeys = []string{"diskMaxUsedSpaceRatio", "diskSpaceCleanForciblyRatio", "diskSpaceWarningLevelRatio"}

// devFlag is the value of --dev.
type devFlag struct {
	on bool
	// temporary is the data directory if --data is not given, and otherwise "". Loading the settings only chooses its
	// name, because --print-config and the doctor must create nothing.
	temporary string
}

func (d *devFlag) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&d.on, "dev", false,
		"for development and tests, never for production: a temporary directory unless --data is given, no "+
			"syncs, and retries after one second")
}

// chooseDevData checks the flags that --dev excludes, and chooses the temporary directory.
func (f *serverFlags) chooseDevData(flags *pflag.FlagSet, r roles) error {
	switch {
	case !f.dev.on:
		return nil
	case !r.nameServer || !r.broker: // The doctor has the flag for all roles.
		return command.Usagef("--dev needs the role server")
	case len(f.join) > 0:
		return command.Usagef("--dev and --join exclude each other: a server for development runs alone")
	case len(f.mirror.nameServers) > 0:
		return command.Usagef("--dev and --mirror exclude each other: a server for development runs alone")
	}
	if !flags.Changed("data") && f.dev.temporary == "" {
		f.dev.temporary = filepath.Join(os.TempDir(), "goddard-dev-"+rand.Text()[:12])
		f.data = f.dev.temporary
	}
	return nil
}

// layer returns the settings of --dev. They are defaults, so each other source overrides them.
func (d *devFlag) layer() config.Layer {
	layer := config.Layer{Source: config.FromDefault}
	if d.on {
		for _, kv := range slices.Concat(devsettings.Broker, devsettings.Process) {
			layer.Add("--dev", kv.Key, kv.Value)
		}
	}
	return layer
}

// complete checks that the data suits the mode of the server. With --dev, it also sets what no setting can express.
func (d *devFlag) complete(s *settings) error {
	b := s.node.Broker
	if b == nil {
		return nil
	}
	marked := command.Exists(devMarkOf(s))
	switch {
	case !d.on && marked:
		return fmt.Errorf("%s was created with --dev, and is not fit for production: "+
			"start 'goddard server' with --dev, or use another directory", b.Store.Root)
	case !d.on:
		return nil
	case !marked && s.node.HasUsedStore():
		return fmt.Errorf("%s has the data of a server or cluster that ran without --dev, which --dev would put at "+
			"risk: start without --dev, or use another directory", b.Store.Root)
	case !s.standsAlone() || s.node.CopiesMaster():
		return command.Usagef("a server with --dev runs alone: " +
			"remove --nameserver, namesrvAddr, enableControllerMode and brokerRole=SLAVE, or start without --dev")
	}
	s.dev = *d
	s.node.ControllerDir = "" // No other server can join this one.
	disk := s.node.Env.FS()
	if b.Store.Flush == store.AsyncFlush {
		disk = devdisk.Unsynced(disk)
	}
	if !slices.ContainsFunc(diskLevelKeys, s.isGiven) {
		disk = devdisk.ByFreeSpace(disk)
	}
	s.node.Env.Disk = disk
	return nil
}

func devMarkOf(s *settings) string { return filepath.Join(s.node.Broker.Store.Root, devMarkFile) }

// createTemporary creates the temporary directory, if the server uses one. The caller must call remove at the end.
func (d *devFlag) createTemporary(logger *slog.Logger) (remove func(), err error) {
	if d.temporary == "" {
		return func() {}, nil
	}
	if err := os.Mkdir(d.temporary, 0o700); err != nil {
		return nil, fmt.Errorf("create the temporary directory of --dev: %w; --data or TMPDIR names another place", err)
	}
	return func() {
		if err := os.RemoveAll(d.temporary); err != nil {
			logger.Warn("cannot remove the temporary directory", "dir", d.temporary, "err", err)
		}
	}, nil
}

// markDevStore marks the store before the broker creates its files.
func markDevStore(s *settings) error {
	if !s.dev.on || command.Exists(devMarkOf(s)) {
		return nil
	}
	if err := vfs.CreateDir(vfs.OS, s.node.Broker.Store.Root); err != nil {
		return fmt.Errorf("create the store: %w", err)
	}
	return vfs.ReplaceFile(vfs.OS, devMarkOf(s), []byte(devMarkText))
}

// notice returns the line of the banner, or "" without --dev.
func (d *devFlag) notice() string {
	switch {
	case !d.on:
		return ""
	case d.temporary != "":
		return "development (--dev), NOT FOR PRODUCTION: all data is deleted when this server stops"
	}
	return "development (--dev), NOT FOR PRODUCTION: a power cut can destroy the data"
}
