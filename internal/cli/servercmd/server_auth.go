// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// authMode is the value of --auth. It is "" if the flag is missing or empty, which is no choice.
type authMode string

const (
	authOff authMode = "off"
	authOn  authMode = "on"
	authLog authMode = "log"
)

func (m *authMode) String() string { return string(*m) }

// checks reports whether the flag turns access control on, if only for the log.
func (m *authMode) checks() bool { return *m == authOn || *m == authLog }

func (m *authMode) Type() string { return "MODE" }

func (m *authMode) Set(text string) error {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "on", "true", "1":
		*m = authOn
	case "off", "false", "0":
		*m = authOff
	case "":
		*m = ""
	case "log", "log-only":
		*m = authLog
	default:
		return errors.New("want on, log or off")
	}
	return nil
}

func (f *serverFlags) addAuth(flags *pflag.FlagSet, r roles) {
	help := "access control: every request needs a user with the right to it; the first start creates the user admin"
	if !r.hasData() {
		help = "access control, with the users of the brokers; " + command.AccessKeyVariable + " and " + command.SecretKeyVariable + " hold the keys of an administrator"
	}
	if r != (roles{console: true}) {
		flags.Var(&f.auth, "auth", help+". --auth=off serves everybody, and --auth=log also logs who would be refused. "+
			"A server that listens beyond loopback needs one of the three")
		flags.Lookup("auth").NoOptDefVal = string(authOn)
	}
	if r.nameServer || r.broker || r.controller {
		flags.StringVar(&f.firstKeyFile, "first-key-file", "", "with --auth: `file` with the secret key for the first administrator; if it does not exist, a new key is written to it. No key or password is printed")
	}
}

// accessSettings are RocketMQ's settings of access control. They belong to no role, so no request reads or changes them.
type accessSettings struct {
	Plain          bool   `rmq:"aclEnable"`
	PlainOfProxy   bool   `rmq:"enableACL"`
	Migrate        bool   `rmq:"migrateAuthFromV1Enabled"`
	Home           string `rmq:"rocketmqHome"`
	Authentication bool   `rmq:"authenticationEnabled"`
	Authorization  bool   `rmq:"authorizationEnabled"`
	Provider       string `rmq:"authenticationMetadataProvider"`
	Anonymous      string `rmq:"authenticationWhitelist"`
	Unchecked      string `rmq:"authorizationWhitelist"`
	Initial        string `rmq:"initAuthenticationUser"`
	Inner          string `rmq:"innerClientAuthenticationCredentials"`
}

// accessSwitches are the keys of the settings that turn access control on.
var accessSwitches = []string{"aclEnable", "enableACL", "authenticationEnabled", "authorizationEnabled"}

// switches returns the settings that turn access control on.
func (a *accessSettings) switches() (keys []string) {
	for key, on := range map[string]bool{"aclEnable": a.Plain, "enableACL": a.PlainOfProxy, "authenticationEnabled": a.Authentication, "authorizationEnabled": a.Authorization} {
		if on {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// accessLayer reads the switches of access control. Every value except false asks for protection. A misspelled true must not open a server.
func accessLayer(layer config.Layer) config.Layer {
	layer.Settings = slices.Clone(layer.Settings)
	for i := range layer.Settings {
		if s := &layer.Settings[i]; slices.Contains(accessSwitches, s.Key) {
			s.Value = fmt.Sprint(config.AsksForProtection(s.KV))
		}
	}
	return layer
}

// prepared returns the layers without the settings of --ignore-setting.
func (f *serverFlags) prepared(s *settings, layers []config.Layer) []config.Layer {
	for i, layer := range layers {
		for _, set := range layer.Settings {
			if slices.Contains(accessSwitches, set.Key) && strings.TrimSpace(set.Value) != "" && !config.AsksForProtection(set.KV) {
				s.declined = append(s.declined, set.Key)
			}
		}
		layer = accessLayer(layer)
		layer.Settings = slices.DeleteFunc(layer.Settings, func(set config.Setting) bool {
			ignored := layer.Source != config.FromDefault && slices.Contains(f.ignored, set.Key)
			if text := fmt.Sprintf("%s: %s has no effect, because of --ignore-setting", set.Where, set.Key); ignored && config.AsksForProtection(set.KV) {
				s.node.Notices = append(s.node.Notices, text)
			} else if ignored {
				s.warnings = append(s.warnings, text)
			}
			return ignored
		})
		layers[i] = layer
		s.accessFault = cmp.Or(s.accessFault, f.checkMisplacedFlags(layer))
	}
	return layers
}

// checkMisplacedFlags returns an error if a file has a flag for protection as a key, and the server would run without that protection.
// Other unknown keys in files are only a warning.
func (f *serverFlags) checkMisplacedFlags(layer config.Layer) error {
	separators := strings.NewReplacer("-", "", "_", "", ".", "")
	for _, set := range layer.Settings {
		flag := ""
		switch strings.TrimPrefix(separators.Replace(strings.ToLower(set.Key)), "goddard") {
		case "auth":
			var mode authMode
			if mode.Set(cmp.Or(set.Value, "on")) != nil {
				mode = authOn
			}
			if mode.checks() && !f.auth.checks() {
				flag = "auth"
			}
		case "clusterkeyfile":
			if set.Value != "" && f.keyFile == "" {
				flag = "cluster-key-file"
			}
		}
		if flag != "" {
			return fmt.Errorf("%s: %.40s is no setting, so the server would be open: start it with --%s, or set the variable %s", set.Where, set.Key, flag, config.EnvName(flag))
		}
	}
	return nil
}

// setAccess turns access control on if the flag or a setting asks for it.
func (f *serverFlags) setAccess(s *settings, environ []string) {
	a := &s.extras.access
	switches := a.switches()
	byFlag := f.auth.checks()
	s.node.AccessDeclined = f.auth == authOff
	if !byFlag && len(switches) == 0 {
		if s.node.AllowLocalAdmin = a.Provider != "" && s.node.Broker != nil; s.node.AllowLocalAdmin {
			s.node.Notices = append(s.node.Notices, "authenticationMetadataProvider is set, but access control is off: "+
				"every program on this machine can change users and read their secret keys with mqadmin; authenticationEnabled=true or --auth ends that")
		}
		return
	}
	c := &node.AccessConfig{Stored: byFlag || a.Authentication || a.Authorization}
	s.node.Access, s.firstKey = c, byFlag
	c.Guard = auth.Config{
		LogOnly:         f.auth == authLog,
		NoAuthorization: !byFlag && slices.Equal(switches, []string{"authenticationEnabled"}),
		Anonymous:       command.SplitAddrs(a.Anonymous), Unchecked: command.SplitAddrs(a.Unchecked),
	}
	home := cmp.Or(a.Home, variable(environ, "ROCKETMQ_HOME"), f.homeOfConfig())
	f.setPlainFiles(s, auth.PlainFilesOf(home))
	faults := []error{
		credentialsIn("initAuthenticationUser", a.Initial, "username", "password", &c.Initial),
		credentialsIn("innerClientAuthenticationCredentials", a.Inner, "accessKey", "secretKey", &c.Guard.Inner),
	}
	if s.firstKey && f.firstKeyFile != "" {
		_, err := node.ReadFirstKey(f.firstKeyFile)
		c.FirstKeyFile, faults = f.firstKeyFile, append(faults, err)
	}
	if c.Plain != nil {
		_, err := node.ReadPlain(*c.Plain)
		faults = append(faults, err)
	}
	if s.node.Cluster != nil && f.keyFile == "" && c.Guard.Inner.AccessKey == "" && c.Plain == nil {
		faults = append(faults, errors.New("access control in a cluster needs --cluster-key-file, so that the servers can authenticate each other: "+
			"create a key with 'goddard key create FILE', and use the same file on all servers"))
	}
	if b := s.node.Broker; b != nil && c.Stored {
		if dir := filepath.Join(b.Store.Root, "config", "users"); command.Exists(dir) {
			s.warnings = append(s.warnings, "the users that a Java broker has stored in "+dir+" are not read: 'goddard user import' copies them from a running Java cluster")
		}
	}
	if err := errors.Join(faults...); err != nil && c.Guard.LogOnly {
		s.warnings = append(s.warnings, strings.Split(err.Error(), "\n")...)
	} else if err != nil {
		s.accessFault = err
	}
}

// setPlainFiles decides whether the files of ACL 1 are read. With ACL 2, RocketMQ admits nobody because of these files unless it migrates them.
// A leftover file is often RocketMQ's example, whose administrator has a published key.
func (f *serverFlags) setPlainFiles(s *settings, files auth.PlainFiles) {
	a, c := &s.extras.access, s.node.Access
	asked, acl2 := a.Plain || a.PlainOfProxy, a.Authentication || a.Authorization
	switch {
	case !asked && !a.Migrate:
	case acl2 && files.Missing():
		c.Guard.NoAuthorization = !f.auth.checks() && !a.Authorization
		s.warnings = append(s.warnings, "aclEnable and migrateAuthFromV1Enabled have no effect, because there is no "+files.Main+": the users of ACL 2 are checked")
	case acl2 && !a.Migrate:
		s.warnings = append(s.warnings, "aclEnable has no effect with ACL 2, as in RocketMQ: the accounts in "+files.Main+" need migrateAuthFromV1Enabled=true")
	default:
		files.NoWhiteLists = acl2 || !asked
		c.Plain = &files
	}
}

// homeOfConfig returns the directory above conf if the configuration file is in it, as in RocketMQ's distribution. Otherwise it returns ".".
func (f *serverFlags) homeOfConfig() string {
	file := cmp.Or(f.configFile, f.grpc.file)
	if dir, err := filepath.Abs(filepath.Dir(file)); err == nil && file != "" && filepath.Base(dir) == "conf" {
		return filepath.Dir(dir)
	}
	return "."
}

func variable(environ []string, name string) string {
	for _, v := range environ {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

// credentialsIn parses a setting with a JSON object of a name and a secret key. The error does not repeat the value.
func credentialsIn(key, text, nameField, secretField string, c *signing.Credentials) error {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	var fields map[string]any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber() // a secret key of digits
	err := d.Decode(&fields)
	value := func(name string) string {
		if number, ok := fields[name].(json.Number); ok {
			return number.String()
		}
		text, _ := fields[name].(string)
		return text
	}
	if err != nil || auth.CheckName(value(nameField)) != nil || value(secretField) == "" {
		return fmt.Errorf(`%s is invalid: want {"%s":"NAME","%s":"SECRET"}`, key, nameField, secretField)
	}
	*c = signing.Credentials{AccessKey: value(nameField), SecretKey: value(secretField)}
	return nil
}

// setProxyAccess turns access control on for a proxy that runs alone. It copies the users from the brokers.
func (f *serverFlags) setProxyAccess(s *settings, environ []string) error {
	f.setAccess(s, environ)
	c := s.node.Access
	if c == nil {
		return nil
	}
	s.firstKey, c.Initial = false, signing.Credentials{}
	if c.Guard.Inner.AccessKey == "" {
		c.Guard.Inner = s.node.Remote.Credentials
	}
	if keys := c.Guard.Inner; c.Stored && s.accessFault == nil && (keys.AccessKey == "" || keys.SecretKey == "") {
		return fmt.Errorf("%s: the proxy needs the keys of an administrator of the brokers in %s and %s, or in innerClientAuthenticationCredentials",
			cmp.Or(strings.Join(s.extras.access.switches(), ", "), "--auth"), command.AccessKeyVariable, command.SecretKeyVariable)
	}
	return nil
}

// unsupportedError returns the error for settings that ask for a protection that Goddard does not have.
func unsupportedError(unsupported []string) error {
	return fmt.Errorf("%s; remove the setting, or use --ignore-setting KEY to start without this protection", strings.Join(unsupported, "\n"))
}
