// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

// This file keeps a server from being open by accident. A server that listens beyond loopback needs a choice between
// access control and --auth=off. A server that has enforced access control does not give it up without such a choice.

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// accessFile is the name of the file that has the access control of the last start: "on" for --auth, "off" if nothing
// was enforced, and otherwise one of accessSwitches.
const accessFile = "access.mode"

const chooseAccess = "start with --auth, or with --auth=off to serve everybody"

// ownFile returns the path of a file of this process. Processes with different roles may share a data directory.
func (s *settings) ownFile(name string) string {
	switch {
	case s.node.Broker != nil:
		return filepath.Join(filepath.Dir(s.node.MetadataDir), name)
	case s.node.NameServer != nil:
		return filepath.Join(s.data, "namesrv."+name)
	case s.node.Console != nil:
		return filepath.Join(s.node.Console.Dir, name)
	}
	return filepath.Join(s.data, "controller."+name)
}

// setServerAccess is setAccess for a process with data. Without --auth, the data has a say.
func (f *serverFlags) setServerAccess(s *settings, environ []string) {
	if f.auth == "" && f.dev.on {
		f.auth = authOff
	}
	text, _ := vfs.ReadFile(f.env.PrivateFS(), s.ownFile(accessFile)) // Without the file, the users tell.
	last := strings.TrimSpace(string(text))
	if f.auth == "" && last == string(authOn) {
		f.auth = authOn
		s.warnings = append(s.warnings, "access control stays on, as at the last start: "+chooseAccess)
	}
	f.setAccess(s, environ)
	if c := s.node.Access; c != nil {
		c.Begins = last == "" || last == string(authOff)
	}
	if f.auth != "" || s.node.Access != nil || last == string(authOff) || slices.Contains(s.declined, last) {
		return
	}
	reason := ""
	switch restored := backup.RestoredAccess(s.data); {
	case slices.Contains(accessSwitches, last):
		reason = "was last used with " + last + "=true, which is missing now"
	case s.node.Broker == nil:
	case restored == backup.AccessOn:
		reason = "was restored from a cluster with access control"
	case !s.node.AllowLocalAdmin && s.node.HasUsersWithKeys():
		reason = "has users with secret keys, and access control is off"
	case restored == backup.AccessUnknown:
		s.warnings = append(s.warnings, s.data+" was restored from a backup with users, and access control is off: "+chooseAccess)
	}
	if reason != "" {
		s.accessFault = cmp.Or(s.accessFault, fmt.Errorf("%s %s: %s", s.data, reason, chooseAccess))
	}
}

// rememberAccess writes accessFile. It is called when the server has started, because a start that fails, for example
// beside a server that runs, must change nothing.
func (f *serverFlags) rememberAccess(s *settings, logger *slog.Logger) {
	if s.node.Broker == nil && s.node.NameServer == nil && s.node.Cluster == nil {
		return
	}
	mode := string(authOff)
	if f.auth == authOn {
		mode = string(authOn)
	} else if switches := s.extras.access.switches(); len(switches) > 0 && f.auth != authLog {
		mode = switches[0]
	}
	path := s.ownFile(accessFile)
	if last, _ := vfs.ReadFile(f.env.PrivateFS(), path); string(last) == mode+"\n" {
		return
	}
	if err := f.writePrivate(path, mode); err != nil {
		_ = f.env.PrivateFS().Remove(path) // It is out of date.
		logger.Warn("cannot record whether access control is on: keep --auth or its settings for the next start", "err", err)
	}
}

// writePrivate writes one line to a file that only the user of the server can read.
func (f *serverFlags) writePrivate(path, line string) error {
	if err := vfs.CreateDir(f.env.FS(), filepath.Dir(path)); err != nil {
		return err
	}
	return vfs.ReplaceFile(f.env.PrivateFS(), path, []byte(line+"\n"))
}

// checkChoice returns an error if the server would serve everybody in the network, and nobody has chosen that.
// start is the command that starts the server, such as "server".
func (f *serverFlags) checkChoice(s *settings, cmd *cobra.Command, start string) error {
	host, open := s.node.NetworkHost()
	if !open || s.node.Access != nil {
		return nil
	}
	if f.auth == authOff || f.asScript || len(s.declined) > 0 {
		s.warnings = append(s.warnings, "access control is off, and ports are open to the network: "+
			"whoever reaches them can read and delete everything; --auth turns it on")
		return nil
	}
	line := "goddard " + start + f.commandLine(cmd.Flags())
	secured := line + " --auth"
	if s.node.Cluster != nil && f.keyFile == "" {
		secured += " --cluster-key-file cluster.key"
	}
	return fmt.Errorf("this server would listen on %s, where other machines can read and delete everything. "+
		"Turn access control on:\n  %s\nor serve everybody, in a network that you trust:\n  %s --auth=off\n"+
		"In a container or a service, set GODDARD_AUTH=on or GODDARD_AUTH=off", host, secured, line)
}

// commandLine returns the flags that the command has got, without secrets, and each after a space.
func (f *serverFlags) commandLine(flags *pflag.FlagSet) string {
	var line strings.Builder
	flags.Visit(func(flag *pflag.Flag) {
		if f.byEnv[flag.Name] || slices.Contains([]string{"auth", "role", "output"}, flag.Name) { // The doctor has the last two.
			return
		}
		values := []string{flag.Value.String()}
		switch list := flag.Value.(type) {
		case *command.AddrList:
			values = []string{strings.Join(*list, ",")}
		case pflag.SliceValue:
			values = list.GetSlice()
		}
		for _, value := range values {
			value = config.ShownText(value)
			if strings.ContainsAny(value, " \t\n\"'\\$`;&|<>(){}[]*?#") {
				value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
			}
			fmt.Fprintf(&line, " --%s=%s", flag.Name, value)
		}
	})
	return line.String()
}
