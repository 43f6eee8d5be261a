// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/text/yamllimit"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// CredentialsOfRocketMQ returns those in conf/tools.yml below ROCKETMQ_HOME, which RocketMQ's mqadmin uses. A file that lacks a key gets a warning.
func CredentialsOfRocketMQ(warnings io.Writer) (signing.Credentials, error) {
	home := os.Getenv("ROCKETMQ_HOME")
	if home == "" {
		return signing.Credentials{}, nil
	}
	name := filepath.Join(home, "conf", "tools.yml")
	text, err := textfile.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return signing.Credentials{}, nil
	}
	if err != nil {
		return signing.Credentials{}, err
	}
	c, err := parseToolsFile(text)
	if err != nil {
		return c, fmt.Errorf("%s %w: %s", name, err, toolsForm)
	}
	if c.AccessKey == "" || c.SecretKey == "" {
		_, _ = render.Fprintf(warnings, "goddard: %s lacks a key: %s\n", name, toolsForm)
	}
	return c, nil
}

const (
	maxToolsBytes = 64 << 10
	toolsForm     = "want the lines 'accessKey: NAME' and 'secretKey: SECRET'"
)

// parseToolsFile reads tools.yml. Its errors continue a sentence that begins with the name of the file.
func parseToolsFile(text []byte) (signing.Credentials, error) {
	if len(text) > maxToolsBytes {
		return signing.Credentials{}, errors.New("is too large")
	}
	var root yaml.Node
	var file struct {
		AccessKey string `yaml:"accessKey"`
		SecretKey string `yaml:"secretKey"`
	}
	if yaml.Unmarshal(text, &root) != nil || yamllimit.CheckKeys(&root) != nil || root.Decode(&file) != nil {
		// The library's errors can quote the secret.
		return signing.Credentials{}, errors.New("is not valid YAML (put a secret with special characters in quotes)")
	}
	return signing.Credentials{AccessKey: file.AccessKey, SecretKey: file.SecretKey}, nil
}
