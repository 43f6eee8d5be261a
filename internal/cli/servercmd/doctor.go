// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/node/doctor"
	"github.com/goddard-mq/goddard/internal/text/redact"
)

// diagnosed are the roles of each command that starts a server.
var diagnosed = map[string]roles{
	"server": {nameServer: true, broker: true, proxy: true}, "broker": {broker: true}, "nameserver": {nameServer: true}, "controller": {controller: true},
}

func NewDoctor() *cobra.Command {
	f, role := new(serverFlags), render.Format{}
	var output render.Format
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the configuration and this machine for a server",
		Long: `Check whether a server with the given flags can start on this machine, and what could go wrong
later: configuration, ports, the address for clients, name servers, disk space and speed, clock, and
limits. Each line with a problem says what to change. If the server is running, it is asked whether
it is ready, and why not. Beside a server of the last release, the command also names the steps
that you must take before the upgrade.

Use the flags, environment variables and configuration file of the server. Nothing is started and
nothing is changed. The exit code is 1 if there is a failure. For a running cluster, use 'goddard status'.`,
		Example: "  goddard doctor\n  goddard doctor --role broker -c /etc/goddard/broker.conf -n 10.0.0.1:9876 --auth",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.env = command.EnvOf(cmd.Context())
			findings := f.diagnose(cmd, role.Value)
			failures := 0
			list := render.Table{Head: []string{"CHECK", "RESULT", "DETAILS"}}
			for _, x := range findings {
				if x.Severity == doctor.Failure {
					failures++
				}
				x.Text = redact.Text(x.Text)
				text := strings.ReplaceAll(x.Text, "\n", "\n\t\t")
				if x.Remedy != "" {
					text += "\n\t\t-> " + x.Remedy
				}
				list.Rows = append(list.Rows, []string{x.Check, string(x.Severity), text})
				if output.Value == "json" {
					if err := render.PrintJSON(cmd.OutOrStdout(), x); err != nil {
						return err
					}
				}
			}
			if output.Value == "text" {
				if err := list.Print(cmd.OutOrStdout()); err != nil {
					return err
				}
				cmd.PrintErrln("goddard: doctor checks only a planned start on this machine, not a running cluster: for that, run 'goddard status'")
			}
			switch failures {
			case 0:
				return nil
			case 1:
				return errors.New("1 check failed")
			}
			return fmt.Errorf("%d checks failed", failures)
		},
	}
	f.addTo(cmd, roles{nameServer: true, broker: true, controller: true, proxy: true})
	for _, name := range []string{
		"print-config", "log-level", "log-format", "log-file", "log-file-size", "log-files", "remote-pprof", "public-metrics",
	} {
		_ = cmd.Flags().MarkHidden(name) // of servers only
	}
	output.AddTo(cmd, "text", "json")
	role.Allowed, role.Value = []string{"server", "broker", "nameserver", "controller"}, "server"
	cmd.Flags().Var(&role, "role", "`command` that starts the server: server, broker, nameserver or controller")
	return cmd
}

// diagnose loads the settings like a server and checks them.
func (f *serverFlags) diagnose(cmd *cobra.Command, role string) []doctor.Finding {
	const check = "configuration"
	r := diagnosed[role]
	s, err := f.load(cmd.Flags(), r, os.Environ())
	if err != nil {
		var findings []doctor.Finding
		for line := range strings.Lines(err.Error()) {
			findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: strings.TrimSpace(line)})
		}
		return findings
	}
	var findings []doctor.Finding
	for _, text := range s.loaded.Unsupported() {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: text,
			Remedy: "remove the setting, or start with --ignore-setting KEY, without this protection"})
	}
	if err := cmp.Or(s.accessFault, f.checkChoice(s, cmd, role)); err != nil {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: err.Error()})
	}
	if err := f.checkVariables(s, r, os.Environ()); err != nil {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: err.Error()})
	}
	if err := s.checkReach(); err != nil {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: err.Error()})
	}
	if err := f.checkJavaStore(s, cmd.Flags(), imageStores); err != nil {
		findings = append(findings, doctor.Finding{Check: "Java store", Severity: doctor.Failure, Text: err.Error()})
	}
	if err := f.loadDefinitions(s); err != nil {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Failure, Text: err.Error()})
	}
	s.node.Memory = budget.New(node.MemoryLimit(int64(f.memory)))
	if warning := memoryWarning(s.node.Memory.Limit(), budget.SystemBytes()); warning != "" {
		s.warnings = append(s.warnings, warning)
	}
	for _, text := range s.warnings {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.Warning, Text: text})
	}
	if len(findings) == 0 {
		findings = append(findings, doctor.Finding{Check: check, Severity: doctor.OK, Text: "all settings are valid"})
	}
	for _, text := range s.node.AccessNotices() {
		findings = append(findings, doctor.Finding{Check: "protection", Severity: doctor.Warning, Text: text})
	}
	return append(findings, doctor.Diagnose(cmd.Context(), s.node)...)
}
