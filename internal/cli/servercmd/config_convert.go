// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

func newConfigConvert() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "convert FILE...",
		Short: "Convert configuration files of a RocketMQ server",
		Long: `Read the configuration files of a RocketMQ server (broker.conf, namesrv.conf, rmq-proxy.json,
plain_acl.yml), and print a file for Goddard with the settings that have an effect. Standard error
lists what differs: settings without an effect, unknown keys and invalid values, which RocketMQ
ignores silently, and defaults that are not those of RocketMQ.

Conversion is not necessary: goddard broker -c reads broker.conf as it is, and goddard proxy -pc
reads rmq-proxy.json. But an invalid value stops their start.

The exit code is 1 if an invalid value is left out, or if no server would start with the result.`,
		Example: "  goddard config convert conf/broker.conf conf/plain_acl.yml --to goddard.conf",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			c := newConversion()
			for _, file := range files {
				read := c.readSettings
				if ext := strings.ToLower(filepath.Ext(file)); ext == ".yml" || ext == ".yaml" {
					read = c.readAccounts
				} else if config.IsJSON(file) {
					read = c.readProxy
				}
				if err := read(file); err != nil {
					return err
				}
			}
			c.compareDefaults()
			c.check()
			if err := c.write(cmd.OutOrStdout(), to); err != nil {
				return err
			}
			for _, note := range c.notes {
				cmd.PrintErrln(note)
			}
			if c.mistakes > 0 {
				return fmt.Errorf("the result is incomplete or invalid: correct the mistakes above (%d), and convert again", c.mistakes)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "write to this `file`, which must not exist, instead of standard output")
	return cmd
}

// conversion collects the settings of configuration files.
type conversion struct {
	cfg     node.Config
	targets []config.Target
	given   []config.KV
	notes   []string // what differs
	keys    map[string]bool
	// mistakes counts the notes about what would stop the start of a server.
	mistakes int
}

func newConversion() *conversion {
	c := &conversion{cfg: node.Defaults(true, true), keys: map[string]bool{}}
	c.targets = append(c.cfg.Targets(), new(extras).targets(roles{nameServer: true, proxy: true})...)
	return c
}

func (c *conversion) note(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// mistake adds a note that makes the command fail.
func (c *conversion) mistake(format string, args ...any) {
	c.note(format, args...)
	c.mistakes++
}

// readSettings reads a properties file.
func (c *conversion) readSettings(file string) error {
	layer, err := config.File(file)
	if err != nil {
		return err
	}
	c.add(layer)
	return nil
}

// readProxy reads rmq-proxy.json, for a server that includes the gRPC endpoint.
func (c *conversion) readProxy(file string) error {
	p, err := readProxyFile(file)
	if err != nil {
		return err
	}
	p.shareWithBroker(false)
	if p.mode != "" {
		p.noEffect("proxyMode", "'goddard server' and 'goddard broker --enable-proxy' include the gRPC endpoint")
	}
	if p.brokerFile != "" {
		p.noEffect("brokerConfigPath", "convert that file together with this one")
	}
	if p.listenPort != "" || p.accessHost != "" {
		p.noEffect("remotingListenPort", "give the server --listener NAME=BIND_HOST:PORT,ADVERTISED_HOST:PORT, with remotingAccessAddr as ADVERTISED_HOST")
	}
	c.add(p.Layer)
	return nil
}

func (c *conversion) add(layer config.Layer) {
	c.notes = append(c.notes, layer.Warnings...)
	for _, err := range layer.Faults {
		c.mistake("left out: %v", err)
	}
	for _, s := range accessLayer(layer).Settings {
		if !c.convert(s) {
			c.explain(s)
		}
	}
}

// convert adds a setting with the value that a server would use. It returns false if no role has the key.
func (c *conversion) convert(s config.Setting) (known bool) {
	for _, target := range c.targets {
		if _, has := config.Get(target.Config, s.Key); !has {
			continue
		}
		r, err := config.Read(target.Config, config.FromFile, s.KV)
		if err == nil && !c.keys[s.Key] {
			_, err = config.Set(target.Config, s.Key, r.Value)
		}
		switch {
		case err != nil:
			c.mistake("%s: left out: %v", s.Where, err)
		case c.keys[s.Key] && r.Value == "true" && config.AsksForProtection(s.KV): // no file turns off what another one asks for
			c.given[slices.IndexFunc(c.given, func(kv config.KV) bool { return kv.Key == s.Key })].Value = r.Value
		case c.keys[s.Key] && !slices.Contains(c.given, config.KV{Key: s.Key, Value: r.Value}):
			c.note("%s: left out: an earlier file has another value of %s", s.Where, s.Key)
		case !c.keys[s.Key]:
			c.keys[s.Key] = true
			c.given = append(c.given, config.KV{Key: s.Key, Value: r.Value})
			if r.Note != "" {
				c.note("%s: %s", s.Where, r.Note)
			}
		}
		return true
	}
	return false
}

// explain notes why a setting is left out.
func (c *conversion) explain(s config.Setting) {
	cfg := node.Defaults(true, true)
	loaded, err := config.Load(cfg.Targets(), config.Layer{Source: config.FromFile, Settings: []config.Setting{s}})
	switch {
	case err != nil:
		c.mistake("left out: %v", err)
	case len(loaded.Unsupported()) > 0:
		c.note("left out, ATTENTION: %s", loaded.Unsupported()[0])
	case len(loaded.Warnings) > 0:
		c.note("left out: %s", loaded.Warnings[0])
	default: // asks for the absence of a missing feature
		c.note("left out: %s: %s=%s is always the case", s.Where, s.Key, s.Value)
	}
}

// accessKey matches the names of accounts in plain_acl.yml.
var accessKey = regexp.MustCompile(`(?m)^[\s-]*accessKey:[\s\p{Zs}]*["']?([^\s"'#]+)`)

// readAccounts notes the accounts of plain_acl.yml, which needs no conversion.
func (c *conversion) readAccounts(file string) error {
	text, err := textfile.Read(file)
	if err != nil {
		return fmt.Errorf("read accounts: %w", err)
	}
	var names []string
	for _, m := range accessKey.FindAllSubmatch(text, -1) {
		names = append(names, string(m[1]))
	}
	if len(names) == 0 {
		return fmt.Errorf("%s has no accounts: want a plain_acl.yml with accessKey", file)
	}
	c.note("%s: the rights of the accounts %s are not part of the result: with aclEnable=true, the server reads $ROCKETMQ_HOME/conf/plain_acl.yml; "+
		"or 'goddard user import --file' copies them",
		file, strings.Join(names, ", "))
	return nil
}

// compareDefaults notes and sets what a file for RocketMQ leaves to defaults that are different here.
func (c *conversion) compareDefaults() {
	if !c.keys["flushDiskType"] {
		c.note("flushDiskType is SYNC_FLUSH by default: messages are on the disk when they are acknowledged. RocketMQ's default is ASYNC_FLUSH")
	}
	if c.cfg.Broker.Store.Flush == store.AsyncFlush {
		c.note("flushDiskType=ASYNC_FLUSH is kept: a power cut can lose acknowledged messages. Remove the line to get SYNC_FLUSH")
	}
	if !c.keys["inSyncReplicas"] && c.cfg.Broker.Identity.Role == "SYNC_MASTER" {
		c.note("inSyncReplicas is 2 by default: a SYNC_MASTER waits for a slave. RocketMQ's default is 1, with which it does not")
	}
	if home, err := os.UserHomeDir(); err == nil && !c.keys["storePathRootDir"] {
		root := filepath.Join(home, "store")
		c.given = append(c.given, config.KV{Key: "storePathRootDir", Value: root})
		c.note("storePathRootDir=%s was added: it is RocketMQ's default. Goddard's is in --data", root)
	}
}

// check notes why a server would not start with the converted settings.
func (c *conversion) check() {
	file := config.Layer{Source: config.FromFile}
	for _, kv := range c.given {
		file.Add("the converted file", kv.Key, kv.Value)
	}
	cfg := node.Defaults(true, true)
	if _, err := config.Load(cfg.Targets(), file); err != nil {
		c.mistake("ATTENTION: no server starts with the converted file: %v", err)
	}
}

// write writes the settings to a new file, or to out if path is "".
func (c *conversion) write(out io.Writer, path string) error {
	text := "# Converted from a configuration of RocketMQ. See docs/reference/configuration.md.\n" + config.FormatProperties(c.given)
	if path == "" {
		_, err := io.WriteString(out, text)
		return err
	}
	mode := os.FileMode(0o644)
	if slices.ContainsFunc(c.given, func(kv config.KV) bool { return config.Shown(kv.Key, kv.Value) != kv.Value }) {
		mode = 0o600
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(file, text); err != nil {
		_ = file.Close()
		return err
	}
	return file.Close()
}
