// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

// This file implements --apply: it reads the file, and lets the node create what is missing.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/provision"
	"github.com/goddard-mq/goddard/internal/node"
)

const applyUsage = "`file` with topics, groups, users, limits and settings, as for 'goddard cluster apply'; those that are " +
	"missing are created before the server is ready"

// loadDefinitions reads and checks the file of --apply, if there is one. Unlike the settings, it is read only once.
func (f *serverFlags) loadDefinitions(s *settings) error {
	if f.apply == "" || s.node.Broker == nil {
		return nil
	}
	job := provision.Job{Users: s.node.Access != nil, Given: slices.Concat(s.node.Pinned, s.node.InFile)}
	var err error
	if job.File, err = f.readDefinitions(s); err != nil {
		return fmt.Errorf("--apply: %w", f.withFileName(err))
	}
	switch {
	case s.node.Mirror != nil:
		return command.Usagef("--apply and --mirror exclude each other: a mirror copies the definitions of its source")
	case s.node.CopiesMaster():
		s.warnings = append(s.warnings, "--apply has no effect: a slave copies the definitions of its master")
		return nil
	case s.node.NameServer == nil && len(s.node.Broker.Names.Addrs) == 0:
		return command.Usagef("--apply needs a name server: give --nameserver")
	case job.File.HasUsers() && !job.Users:
		s.warnings = append(s.warnings, "the users in "+f.apply+" are not created, because access control is off: --auth turns it on")
	}
	s.node.Prepare = func(ctx context.Context, site node.Site) error {
		job.Conn = site.Conn
		job.Target = site.Target
		job.Groups = site.Groups
		job.Logger = site.Logger
		err := job.Run(ctx)
		if provision.IsFinal(err) {
			return node.FinalError{Err: f.withFileName(err)}
		}
		return err
	}
	return nil
}

// readDefinitions returns the part of the file that concerns this server.
func (f *serverFlags) readDefinitions(s *settings) (*definitions.File, error) {
	file, err := definitions.ReadFile(f.apply, definitions.Options{OptionalKeys: f.dev.on})
	if err != nil {
		return nil, err
	}
	if err := file.CheckForStart(node.Defaults(false, true).Broker); err != nil {
		return nil, err
	}
	if s.node.Cluster != nil || (s.node.NameServer != nil && s.standsAlone()) {
		return file, nil
	}
	return file.At(s.node.Broker.Identity.Name)
}

// withFileName adds the name of the file to each mistake that err lists.
func (f *serverFlags) withFileName(err error) error {
	if faults, ok := errors.AsType[definitions.Faults](err); ok {
		return errors.New(faults.In(f.apply))
	}
	return err
}
