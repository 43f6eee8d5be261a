// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// tlsTarget returns the settings tls.* of the process.
func (s *settings) tlsTarget() config.Target {
	return config.Target{Config: &s.extras.tls, Extra: true}
}

// completeTLS applies the file in tls.config.file, which overrides the main file, and passes the settings to the node.
func (f *serverFlags) completeTLS(s *settings) error {
	if name := s.extras.tls.File; name != "" {
		if err := s.layTLSFile(name); err != nil {
			return fmt.Errorf("tls.config.file: %w", err)
		}
	}
	s.node.TLS = tlsconfig.Config{Settings: s.extras.tls}
	return nil
}

func (s *settings) layTLSFile(name string) error {
	layer, err := config.File(name)
	if err != nil {
		return err
	}
	layer.Only = &s.extras.tls
	layer.Settings = slices.DeleteFunc(layer.Settings, func(set config.Setting) bool {
		source, _ := s.loaded.Source(s.tlsTarget(), set.Key)
		if source == config.FromJavaOptions { // the file must not turn off a protection that a property asks for
			value, _ := config.Get(&s.extras.tls, set.Key)
			return config.AsksForProtection(config.KV{Key: set.Key, Value: value})
		}
		return source == config.FromEnvironment || source == config.FromFlag
	})
	return s.loaded.Lay(layer)
}

// loadExtras fills s.targets of the console or the proxy when they run alone: from rmq-proxy.json, Java options,
// the environment and --set.
func (f *serverFlags) loadExtras(s *settings, environ []string) (err error) {
	env, _ := config.Environment(environ, s.targets, nil)
	// Variables for the servers on the same machine are no mistake.
	env.Settings = slices.DeleteFunc(env.Settings, func(set config.Setting) bool {
		own := strings.HasPrefix(set.Key, "tls.")
		if !own && s.extras.proxy != nil {
			_, own = config.Get(s.extras.proxy, set.Key)
			own = own || set.Key == drainKey
		}
		return !own
	})
	set, err := ParseSetFlags(f.set)
	if err != nil {
		return err
	}
	s.java = f.readJavaOptions(environ, s.targets)
	layers := []config.Layer{s.java.BelowFiles, s.proxyFile.Layer, s.java.AboveFiles, env, set}
	if s.loaded, err = config.Load(s.targets, f.prepared(s, layers)...); err != nil {
		return err
	}
	err = f.completeTLS(s)
	s.warnings = append(s.warnings, s.loaded.Warnings...)
	return err
}
