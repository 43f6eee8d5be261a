// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cli/buildinfo"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/text/redact"
)

// newRunCommand completes the command that starts a process with the given roles.
func newRunCommand(cmd *cobra.Command, r roles) *cobra.Command {
	f := new(serverFlags)
	f.addTo(cmd, r)
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.env = command.EnvOf(cmd.Context())
		s, err := f.load(cmd.Flags(), r, os.Environ())
		if err != nil {
			return err
		}
		s.warnings, s.bootLines = append(s.warnings, ignoredArgs(args)...), r.hasScript()
		unsupported := s.loaded.Unsupported()
		if f.printConfig {
			s.warnings = append(s.warnings, unsupported...)
		}
		if f.printConfig {
			return s.print(cmd.OutOrStdout(), cmd.ErrOrStderr())
		}
		if len(unsupported) > 0 {
			return unsupportedError(unsupported)
		}
		accessFault := cmp.Or(s.accessFault, f.checkChoice(s, cmd, cmd.Name()))
		err = errors.Join(accessFault, f.checkVariables(s, r, os.Environ()), s.checkReach(), f.loadDefinitions(s),
			f.checkJavaStore(s, cmd.Flags(), imageStores))
		if err != nil {
			return err
		}
		changes := make(chan node.Changes)
		s.node.Changes = changes
		r := &reloader{misread: s.loaded.Misread, old: valuesOf(&s.node), changes: changes, load: func() (*settings, error) { return f.load(cmd.Flags(), r, os.Environ()) }}
		return f.run(cmd.Context(), s, r, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	return cmd
}

const LinesPerMinute = 1000 // of a server's log, with the same message

// run starts the node and returns when ctx has ended and it has stopped.
func (f *serverFlags) run(ctx context.Context, s *settings, r *reloader, out, errOut io.Writer) error {
	began := time.Now()
	if f.logFile != "" {
		file, err := openLogFile(f.logFile, int64(f.logFileSize)<<20, int(f.logFiles))
		if err != nil {
			return err
		}
		errOut = file
	}
	logger, err := NewLogger(errOut, f.logLevel, f.logFormat)
	if err != nil {
		return err
	}
	logger = slog.New(faultlog.Limit(logger.Handler(), LinesPerMinute))
	memory := int64(f.memory)
	if command.OwnsProcess(ctx) {
		defer surviveTerminal(func() { r.reload(ctx, logger) })()
		memory = node.TuneMemory(memory)
		logger.Debug("memory limit", "bytes", memory)
		if warning := memoryWarning(memory, budget.SystemBytes()); warning != "" {
			logger.Warn(warning)
		}
		tuneTimers(logger)
	}
	s.node.Memory = budget.New(memory)
	if command.OwnsProcess(ctx) {
		node.CountTables(s.node.Memory)
	}
	for _, warning := range slices.Concat(s.warnings, s.node.AccessNotices()) {
		logger.Warn(warning)
	}
	b := buildinfo.Current()
	s.node.Logger, s.node.Version, s.node.Revision = logger, b.ServerVersion, b.Revision
	if c := s.node.Broker; c != nil {
		ip, err := netip.ParseAddr(c.Identity.Bind)
		s.findsAddress = c.Identity.IP == "" && c.Identity.MappedHost == "" && err == nil && ip.IsUnspecified()
	}
	if s.firstKey {
		s.announceFirstKey(out)
	}
	s.node.Started = func(a node.Addresses) {
		f.rememberAccess(s, logger)
		if command.OwnsProcess(ctx) {
			// Return the memory that only the start has needed. An idle server would keep that memory for minutes.
			go debug.FreeOSMemory()
		}
		if err := notifySystemd("READY=1"); err != nil {
			logger.Warn("systemd may stop this server, because it does not know that it has started", "err", err)
		}
		banner := newBanner(s, a, f.consoleLogin(s, a.ConsolePassword, out, logger), b, time.Since(began))
		if f.logFormat == "json" {
			banner.log(logger)
			return
		}
		banner.print(redact.Writer(out))
	}
	removeTemporary, err := s.dev.createTemporary(logger)
	if err != nil {
		return err
	}
	defer removeTemporary()
	if err := markDevStore(s); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = notifySystemd("STOPPING=1") })()
	if err := node.Run(ctx, s.node); err != nil {
		return hint(s.loaded.NameChangesFile(err))
	}
	logger.Info("stopped")
	return nil
}

// tuneTimers configures the timers for a server.
func tuneTimers(logger *slog.Logger) {
	if err := node.TuneTimerSlack(); err != nil {
		logger.Debug("cannot set the timer slack, which saves CPU time", "err", err)
	}
}

// hint adds the flags that solve the problem to an error.
func hint(err error) error {
	flags := map[string]string{
		node.RoleNameServer: "--nameserver-listen", node.RoleBroker: "--broker-listen", node.RoleController: "--controller-listen", node.RoleHTTP: "--http-listen",
		node.RoleProxy: "--grpc-listen", node.RoleKafka: "--kafka-listen", node.RoleListener: "--listener",
	}
	ports, ok := errors.AsType[node.ListenErrors](err)
	if !ok {
		return err
	}
	var help []string
	for _, port := range ports {
		help = append(help, flags[port.Role])
	}
	verb := " chooses another address"
	if len(help) > 1 {
		verb = " choose other addresses"
	}
	err = fmt.Errorf("%w; %s%s", err, strings.Join(help, ", "), verb)
	if errors.Is(err, syscall.EADDRINUSE) {
		err = fmt.Errorf("%w; a second server on the same machine also needs its own --data directory", err)
	}
	return err
}

// print prints all settings of each role, and the warnings about them.
func (s *settings) print(out, errOut io.Writer) error {
	for _, warning := range s.warnings {
		_, _ = fmt.Fprintln(errOut, "goddard:", warning)
	}
	for _, t := range s.targets {
		if len(s.node.Targets()) > 1 && !t.Extra {
			title := "broker"
			if t.Config == any(s.node.NameServer) {
				title = "name server"
			}
			if _, err := fmt.Fprintf(out, "# --- %s ---\n", title); err != nil {
				return err
			}
		}
		if s.node.Broker == nil && t.Config == any(s.extras.proxy) { // the only role of the process: its defaults are shown, too
			t.Extra = false
		}
		if err := s.loaded.Print(out, t); err != nil {
			return err
		}
	}
	_, err := io.WriteString(out, s.addressLines())
	return err
}

// addressLines returns the lines of print for addresses that are no settings of a role.
func (s *settings) addressLines() string {
	var text strings.Builder
	if p := s.node.Proxy; p != nil && s.node.Broker == nil {
		fmt.Fprintf(&text, "namesrvAddr=%s\n# gRPC listens on %s\n", redact.Text(strings.Join(p.NameServers, ";")), p.Listen)
	}
	for _, l := range s.node.Listeners {
		fmt.Fprintf(&text, "# listener %s listens on %s\n", l.Name, l.Bind)
		if l.Advertised != "" {
			fmt.Fprintf(&text, "# listener %s advertises %s\n", l.Name, l.Advertised)
		}
	}
	return text.String()
}
