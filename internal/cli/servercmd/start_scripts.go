// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// scriptCommands has the command for each script of RocketMQ.
var scriptCommands = map[string]string{
	"mqnamesrv": "nameserver", "mqbroker": "broker", "mqproxy": "proxy", "mqcontroller": "controller", "mqadmin": "mqadmin",
}

// asScriptFlag marks a server that was started by the name of a script. Like RocketMQ's, it listens on all addresses and has no HTTP port.
const asScriptFlag = "as-script"

// commandOfScript returns the command for the path of a script, or "".
func commandOfScript(path string) string {
	return scriptCommands[strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))]
}

// OwnArgs returns the arguments of the process, with its name if that is a script's: the program may be started through a link.
func OwnArgs(all []string) []string {
	if commandOfScript(all[0]) != "" {
		return all
	}
	return all[1:]
}

// WithoutScript translates "mqbroker ...", "sh bin/mqbroker ..." and "sh -c 'mqbroker ...'" to a command. The image has no shell, and passes
// the command of a compose file to this program.
func WithoutScript(args []string) ([]string, error) {
	for len(args) > 1 && slices.Contains([]string{"sh", "bash", "nohup", "exec"}, filepath.Base(args[0])) {
		if args = args[1:]; args[0] != "-c" || len(args) != 2 {
			continue
		}
		line := strings.TrimSpace(args[1])
		if strings.ContainsAny(line, "&|;<>$`'\"\\\n") {
			return nil, errors.New("this command line needs a shell. 'goddard server' starts name server, broker and proxy in one process, and --set KEY=VALUE replaces a line of broker.conf")
		}
		args = strings.Fields(line)
	}
	if len(args) == 0 {
		return args, nil
	}
	switch command := commandOfScript(args[0]); command {
	case "":
		return args, nil
	case "mqadmin":
		return slices.Concat([]string{command}, args[1:]), nil
	default:
		return slices.Concat([]string{command, "--" + asScriptFlag + "=true"}, args[1:]), nil
	}
}

// hasScript reports whether RocketMQ has a script that starts the same roles.
func (r roles) hasScript() bool { return !r.console }

// addScriptFlags adds the options that RocketMQ's servers accept, and that the help does not need.
func (f *serverFlags) addScriptFlags(flags *pflag.FlagSet, r roles) {
	hidden := pflag.NewFlagSet("", pflag.ContinueOnError)
	hidden.BoolVar(&f.asScript, asScriptFlag, false, "")
	if r.broker {
		hidden.BoolVarP(&f.printConfig, "printImportantConfig", "m", false, "")
	} else if !r.proxy {
		hidden.StringP("nameserver", "n", "", "") // has no effect in RocketMQ, either
	}
	hidden.VisitAll(func(flag *pflag.Flag) { flag.Hidden = true })
	flags.AddFlagSet(hidden)
}

// AcceptIgnoredArgs lets the servers accept arguments that RocketMQ ignores, such as autoCreateTopicEnable=true, or the & in a compose file.
// A plain word stays an error, because it may be a misspelt command.
func AcceptIgnoredArgs(root *cobra.Command) {
	for _, server := range root.Commands() {
		if strict := server.Args; server.Flags().Lookup(asScriptFlag) != nil {
			server.Args = func(cmd *cobra.Command, args []string) error {
				for _, arg := range args {
					if key, value, ok := strings.Cut(arg, "="); ok && config.AsksForProtection(config.KV{Key: key, Value: value}) {
						return fmt.Errorf("%s asks for protection, but an argument has no effect: put --set before it", key)
					}
				}
				return strict(cmd, slices.DeleteFunc(slices.Clone(args), func(arg string) bool {
					return strings.ContainsFunc(arg, func(c rune) bool { return !unicode.IsLetter(c) && c != '-' })
				}))
			}
		}
	}
}

// ignoredArgs returns a warning for each argument of a server.
func ignoredArgs(args []string) (warnings []string) {
	for _, arg := range args {
		warnings = append(warnings, fmt.Sprintf("the argument %s is ignored, as in RocketMQ: --set KEY=VALUE changes a setting, and -c FILE reads a file", config.ShownText(arg)))
	}
	return warnings
}

// bootLines returns what RocketMQ's servers print when they have started.
func bootLines(cfg *node.Config, a node.Addresses) (lines []string) {
	const success = " boot success. serializeType=JSON"
	switch {
	case a.NameServer != "":
		lines = append(lines, "The Name Server"+success+", address "+a.NameServer)
	case a.Controller != "":
		lines = append(lines, "The Controller"+success)
	case cfg.Broker != nil:
		line := fmt.Sprintf("The broker[%s, %s]%s", cfg.Broker.Identity.Name, a.Advertised, success)
		if len(a.NameServers) > 0 {
			line += " and name server is " + strings.Join(a.NameServers, ";")
		}
		lines = append(lines, line)
	}
	if a.GRPC != "" {
		lines = append(lines, "rocketmq-proxy startup successfully")
	}
	return lines
}
