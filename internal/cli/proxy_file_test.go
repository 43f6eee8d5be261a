// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/node"
)

// rocketMQHome returns a directory with conf/rmq-proxy.json and conf/broker.conf.
func rocketMQHome(t *testing.T, proxyJSON, brokerConf string) string {
	t.Helper()
	conf := filepath.Join(t.TempDir(), "conf")
	if err := errors.Join(os.Mkdir(conf, 0o700), os.WriteFile(filepath.Join(conf, "rmq-proxy.json"), []byte(proxyJSON), 0o600),
		os.WriteFile(filepath.Join(conf, "broker.conf"), []byte(brokerConf), 0o600)); err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(conf)
}

func TestProxyFile(t *testing.T) {
	t.Parallel()
	const alone, local = "proxy -n 127.0.0.1:1 -pc FILE", "broker --enable-proxy"
	guarded := func(c *node.Config) bool { return c.Access != nil && c.Access.Stored && !c.Access.Guard.LogOnly }
	for name, test := range map[string]struct {
		line, json, broker string
		holds              func(*node.Config) bool // nil: the server does not start
		says               string
	}{
		"the file of the distribution": {alone, `{"rocketMQClusterName": "DefaultCluster"}`, "",
			func(c *node.Config) bool { return c.Proxy.Listen == "0.0.0.0:8081" && c.Broker == nil }, "rocketMQClusterName has no effect"},
		"settings, as fastjson reads them": {"proxy -pc=FILE", "\ufeff{ // ours\r\n'namesrvAddr': 'a:1;b:2', grpc_server_port: '9', maxDelayTimeMills: 3.6e6, enableTopicMessageTypeCheck: false,}", "",
			func(c *node.Config) bool {
				return c.Proxy.Listen == "0.0.0.0:9" && len(c.Proxy.NameServers) == 2 && c.Proxy.Checks.MaxDelay == time.Hour && !c.Proxy.Checks.MessageType
			}, ""},
		"a certificate": {alone, `{"grpcTlsTestModeEnable": false, "tlsCertPath": "c.pem", "tlsKeyPassword": "a #b"}`, "",
			func(c *node.Config) bool {
				return c.Proxy.CertFile == "c.pem" && filepath.Base(c.Proxy.KeyFile) == "rocketmq.key" && c.Proxy.KeyPassword == "a #b"
			}, ""},
		"a certificate in test mode": {alone, `{"tlsCertPath": "c.pem"}`, "", func(c *node.Config) bool { return c.Proxy.CertFile == "" }, "tlsTestModeEnable=false"},
		"users":                      {alone, `{"authenticationEnabled": true, "innerClientAuthenticationCredentials": {"accessKey": "a", "secretKey": "s"}}`, "", guarded, ""},
		"users without keys":         {alone, `{"authorizationEnabled": "yes"}`, "", nil, "needs the keys"},
		"ACL 1 without its file":     {alone, `{"enableAcl": true}`, "", nil, "plain_acl.yml"},
		"a misspelled protection":    {alone, `{"authenticationEnable": true}`, "", nil, "did you mean authenticationEnabled"},
		"a broken file":              {alone, "{\n\"a\": [1\n", "", nil, "line 3"},
		"an empty file":              {alone, "", "", nil, "one JSON object"},
		"local mode":                 {alone, `{"proxyMode": "LOCAL"}`, "brokerName=own", func(c *node.Config) bool { return c.Proxy != nil && c.Broker.Identity.Name == "own" }, ""},
		"keys that a broker has too": {local + " -pc FILE", `{"maxMessageSize": 9, "messageDelayLevel": "1s"}`, "",
			func(c *node.Config) bool {
				return c.Proxy.Checks.BodyBytes == 9 && c.Broker.Store.MaxMessageBytes == 4<<20 && !c.Proxy.Optional
			}, "messageDelayLevel has no effect"},
		"only the proxy asks for protection":  {local, `{"authenticationEnabled": true}`, "authenticationEnabled=false", guarded, ""},
		"only the broker asks for protection": {local, `{"authenticationEnabled": false}`, "authenticationEnabled=true", guarded, ""},
		"-pc of a broker is -p -c":            {"broker -pc FILE", "brokerName=own", "", func(c *node.Config) bool { return c.Proxy == nil && c.Broker.Identity.Name == "own" }, ""},
	} {
		home := rocketMQHome(t, test.json, test.broker)
		args := append(withProxyOptions(strings.Fields(test.line)), "--data", home)
		for i := range args {
			args[i] = strings.Replace(args[i], "FILE", filepath.Join(home, "conf", "rmq-proxy.json"), 1)
		}
		f, cmd, r := new(serverFlags), new(cobra.Command), roles{proxy: args[0] == "proxy", broker: args[0] == "broker"}
		f.addTo(cmd, r)
		if err := cmd.ParseFlags(args[1:]); err != nil {
			t.Fatal(err)
		}
		s, err := f.load(cmd.Flags(), r, []string{"ROCKETMQ_HOME=" + home})
		said := fmt.Sprint(err)
		if err == nil {
			err, said = s.accessFault, fmt.Sprint(s.warnings, s.accessFault)
		}
		if (err == nil) != (test.holds != nil) || err == nil && !test.holds(&s.node) || !strings.Contains(said, test.says) {
			t.Errorf("%s: wrong result, with the messages %s", name, said)
		}
	}
}

func TestConvertProxyFile(t *testing.T) {
	t.Parallel()
	home := rocketMQHome(t, `{"grpcServerPort": 9, "maxMessageSize": 7, "authenticationEnabled": true, "grpcBossLoopNum": 2}`, "authenticationEnabled=false")
	var out, notes strings.Builder
	code := Run(t.Context(), []string{"config", "convert", filepath.Join(home, "conf", "broker.conf"), filepath.Join(home, "conf", "rmq-proxy.json")}, nil, &out, &notes)
	for _, want := range []string{"grpcServerPort=9", "grpcMaxBodySize=7", "authenticationEnabled=true"} {
		if code != exitOK || !strings.Contains(out.String(), want) || !strings.Contains(notes.String(), "grpcBossLoopNum has no effect") {
			t.Errorf("exit code %d, want %s:\n%s%s", code, want, &out, &notes)
		}
	}
}
