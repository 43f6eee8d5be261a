// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// ScriptVariables are the environment variables that RocketMQ's start scripts pass to Java. Later ones override
// earlier ones.
var ScriptVariables = []string{"JAVA_OPT", "JAVA_OPT_EXT"}

// JVMVariables are ScriptVariables together with the variables that every JVM reads by itself, in the same order.
var JVMVariables = []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPT", "JAVA_OPT_EXT", "_JAVA_OPTIONS"}

// JavaTLSFile is the file from which RocketMQ reads its TLS settings if tls.config.file names no other file.
const JavaTLSFile = "/etc/rocketmq/tls.properties"

// JavaOptions holds the settings from the system properties (-DKEY=VALUE) in the options for a JVM.
//
// The settings form two layers, so that neither a property nor a file turns off a protection that the other asks for.
type JavaOptions struct {
	// BelowFiles has the settings that configuration files override.
	BelowFiles Layer
	// AboveFiles has the settings that ask for protection, and those for which RocketMQ prefers the property.
	AboveFiles Layer
	// NameServers is the property rocketmq.namesrv.addr, which replaces NAMESRV_ADDR. Where is "" if it is not set.
	NameServers Setting
}

// javaOnlyKeys are the properties that ask for a protection which Goddard cannot give. RocketMQ does not read them
// from files, so keys.txt does not list them.
var javaOnlyKeys = map[string]*knownKey{
	"tls.ciphers":   {protects: true, note: "the cipher suites of TLS cannot be restricted"},
	"tls.protocols": {protects: true, note: "TLS 1.2 is always accepted"},
}

// ratioProperties maps the properties whose value is a ratio, such as 0.85, to the keys that take a percentage.
var ratioProperties = map[string]string{
	"rocketmq.broker.diskSpaceCleanForciblyRatio": "diskSpaceCleanForciblyRatio",
	"rocketmq.broker.diskSpaceWarningLevelRatio":  "diskSpaceWarningLevelRatio",
}

// relevantPrefixes begin the properties that get a warning if they have no effect. Other properties, such as
// user.timezone, concern only the JVM.
var relevantPrefixes = []string{"tls.", "rocketmq.", "com.rocketmq.", "javax.net.ssl.", "jdk.tls."}

// ReadJavaOptions returns the settings for the targets in some variables of an environment ("NAME=value" each). If a
// property occurs more than once, the last value counts, as in Java.
func ReadJavaOptions(environ, variables []string, targets []Target) JavaOptions {
	o := JavaOptions{BelowFiles: Layer{Source: FromJavaOptions}, AboveFiles: Layer{Source: FromJavaOptions}}
	var properties []Setting
	for _, name := range variables {
		for _, word := range splitOptions(lookUp(environ, name)) {
			p, ok := o.propertyOf(name, word)
			if ok {
				properties = slices.DeleteFunc(properties, func(earlier Setting) bool { return earlier.Key == p.Key })
				properties = append(properties, p)
			}
		}
	}
	if len(properties) == 0 {
		return o
	}
	keys := keysOf(targets)
	for _, p := range properties {
		o.add(p, keys)
	}
	return o
}

// lookUp returns the value of a variable, or "".
func lookUp(environ []string, name string) string {
	for _, variable := range environ {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value
		}
	}
	return ""
}

// propertyOf returns the property that one option of a variable sets, if it sets one.
func (o *JavaOptions) propertyOf(variable, option string) (p Setting, ok bool) {
	if strings.HasPrefix(option, "@") || strings.HasPrefix(option, "-XX:VMOptionsFile=") {
		o.warn(variable, "the options in the file "+option+" are not read: put its -D properties into the variable")
		return Setting{}, false
	}
	text, isProperty := strings.CutPrefix(option, "-D")
	key, value, _ := strings.Cut(text, "=")
	p = Setting{Key: key, Value: value, Where: variable}
	if isProperty {
		return p, key != ""
	}
	// A slip such as "-D tls.server.mode=enforcing" keeps Java from starting. It must not leave this server open.
	p.Key = strings.TrimLeft(key, "-")
	return p, AsksForProtection(p.KV)
}

// add puts a property into the layer where it belongs, or adds a warning. keys has the keys of the targets.
func (o *JavaOptions) add(p Setting, keys map[string]bool) {
	hasDot := strings.Contains(p.Key, ".")
	switch {
	case p.Key == "rocketmq.namesrv.addr":
		o.NameServers = p
	case ratioProperties[p.Key] != "":
		o.addRatio(p, keys)
	case p.Key == "tls.protocols" && strings.Contains(p.Value, "TLSv1.2"): // Goddard accepts nothing older
	case p.Key == "tls.config.file": // must not replace the file that Goddard's own settings name
		o.BelowFiles.Add(p.Where, p.Key, p.Value)
	case p.Key == namespacesKey && !keys[p.Key]: // a process without a broker learns the setting from the brokers
	case AsksForProtection(p.KV), javaOnlyKeys[p.Key] != nil:
		o.AboveFiles.Add(p.Where, p.Key, p.Value)
	case hasDot && keys[p.Key]: // the keys with dots are those that RocketMQ reads from properties
		o.BelowFiles.Add(p.Where, p.Key, p.Value)
	case keys[p.Key], Known(p.Key):
		o.warn(p.Where, "-D"+p.Key+" is ignored, as in RocketMQ: put it into the configuration file, or use --set")
	case misspellsProtection(p.KV):
		o.AboveFiles.Add(p.Where, p.Key, p.Value) // Load refuses it, and names the right key
	case slices.ContainsFunc(relevantPrefixes, func(prefix string) bool { return strings.HasPrefix(p.Key, prefix) }):
		o.warn(p.Where, "-D"+shownKey(p.Key)+" has no effect on this server")
	}
}

// misspellsProtection reports whether an unknown key is a near miss of a setting that asks for protection.
func misspellsProtection(kv KV) bool {
	meant := nearStrict(kv)
	return meant != "" && AsksForProtection(KV{Key: meant, Value: kv.Value})
}

func (o *JavaOptions) addRatio(p Setting, keys map[string]bool) {
	key := ratioProperties[p.Key]
	if !keys[key] { // the process has no broker
		return
	}
	ratio, err := strconv.ParseFloat(p.Value, 64)
	if isRatio := err == nil && ratio >= 0 && ratio <= 1; !isRatio {
		o.AboveFiles.Faults = append(o.AboveFiles.Faults, fmt.Errorf("%s: -D%s=%.80s: want a ratio such as 0.85", p.Where, p.Key, p.Value))
		return
	}
	o.AboveFiles.Add(p.Where, key, strconv.Itoa(int(math.Round(ratio*100))))
}

func (o *JavaOptions) warn(variable, text string) {
	o.BelowFiles.Warnings = append(o.BelowFiles.Warnings, variable+": "+Excerpt(text))
}

// UseTLSFile makes a file the default of tls.config.file, if the options set any property of TLS. RocketMQ reads
// JavaTLSFile without being told to, so such options often rely on the certificates and rules in that file.
func (o *JavaOptions) UseTLSFile(name string) {
	for _, s := range slices.Concat(o.BelowFiles.Settings, o.AboveFiles.Settings) {
		if strings.HasPrefix(s.Key, "tls.") {
			fallback := Setting{Key: "tls.config.file", Value: name, Where: s.Where}
			o.BelowFiles.Settings = slices.Insert(o.BelowFiles.Settings, 0, fallback)
			return
		}
	}
}
