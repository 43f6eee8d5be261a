// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/node"
)

func TestFilesOfACL1GrantNoMoreThanInRocketMQ(t *testing.T) {
	t.Parallel()
	const acl2 = "authenticationEnabled=true\nauthorizationEnabled=true\n"
	for _, row := range []struct {
		name, settings       string
		file                 bool
		warning              string
		accounts, whiteLists bool
	}{
		{"leftover switch", acl2 + "aclEnable=true", false, "the users of ACL 2 are checked", false, false},
		{"finished migration", acl2 + "migrateAuthFromV1Enabled=true", false, "the users of ACL 2 are checked", false, false},
		{"leftover switch and file", acl2 + "aclEnable=true", true, "need migrateAuthFromV1Enabled=true", false, false},
		{"migration", acl2 + "migrateAuthFromV1Enabled=true", true, "", true, false},
		{"ACL 1", "aclEnable=true", true, "", true, true},
	} {
		home := t.TempDir()
		if err := os.Mkdir(filepath.Join(home, "conf"), 0o700); err != nil {
			t.Fatal(err)
		}
		if row.file {
			writeFile(t, filepath.Join(home, "conf", "plain_acl.yml"),
				"globalWhiteRemoteAddresses: [192.0.2.*]\naccounts:\n- {accessKey: example, secretKey: 12345678, whiteRemoteAddress: 192.0.2.1}\n")
		}
		s, err := loadFile(t, roles{nameServer: true, broker: true}, row.settings, "--set", "rocketmqHome="+home)
		if err != nil {
			t.Fatal(err)
		}
		c := s.node.Access
		if s.accessFault != nil || c.Guard.LogOnly || c.Guard.NoAuthorization || (c.Plain != nil) != row.accounts || !strings.Contains(strings.Join(s.warnings, "\n"), row.warning) {
			t.Fatalf("%s: %+v, %v, %q", row.name, c, s.accessFault, s.warnings)
		}
		if row.accounts {
			if p, err := c.Plain.Read(); err != nil || (len(p.Trusted) > 0) != row.whiteLists || (p.Users[0].Trusted != "") != row.whiteLists {
				t.Errorf("%s: %+v, %v", row.name, p, err)
			}
		}
	}
}

func TestAccessSettings(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, file string
		args       []string
		want       string // a part of the fault or of the notices; "": there are none
	}{
		{"closed", "", []string{"--listen", "127.0.0.1"}, ""},
		{"guarded", "", []string{"--auth"}, ""},
		{"a misspelled true", "aclEnable=ture", nil, "plain_acl.yml"},
		{"a cluster without a key", "", []string{"--auth", "--join", "192.0.2.1"}, "needs --cluster-key-file"},
		{"invalid credentials", "authenticationEnabled=true\ninitAuthenticationUser={root:hidden}", nil, "initAuthenticationUser is invalid"},
		{"slaves without a key", `authenticationEnabled=true` + "\n" + `innerClientAuthenticationCredentials={"accessKey":"a","secretKey":"hidden"}`, nil, "the replication port is open"},
	} {
		s, err := loadFile(t, roles{nameServer: true, broker: true}, row.file, row.args...)
		if err != nil {
			t.Fatalf("%s: %v", row.name, err)
		}
		got := strings.Join(s.node.AccessNotices(), "\n")
		if s.accessFault != nil {
			got = s.accessFault.Error()
		}
		if !strings.Contains(got, row.want) || row.want == "" && got != "" || strings.Contains(got, "hidden") {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// Where each port listens, and the address for clients, by the settings.
func TestWhereServersListen(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "broker.conf")
	if err := os.WriteFile(file, []byte("bindAddress=192.0.2.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	empty := filepath.Join(t.TempDir(), "empty.conf")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name                                 string
		environ                              []string
		args                                 []string
		broker, nameServer, http, advertised string
	}{
		{"nothing", nil, nil, "127.0.0.1:10911", "127.0.0.1:9876", "127.0.0.1:8080", ""},
		{"a file", nil, []string{"-c", empty}, "0.0.0.0:10911", "0.0.0.0:9876", "0.0.0.0:8080", ""},
		{"a file by environment", []string{"GODDARD_CONFIG=" + empty}, nil, "0.0.0.0:10911", "0.0.0.0:9876", "0.0.0.0:8080", ""},
		{"a file with an address", nil, []string{"-c", file}, "192.0.2.1:10911", "0.0.0.0:9876", "0.0.0.0:8080", ""},
		{"a file and --listen", nil, []string{"-c", file, "--listen", "127.0.0.1"}, "127.0.0.1:10911", "127.0.0.1:9876", "127.0.0.1:8080", ""},
		{"--listen", nil, []string{"--listen", "0.0.0.0"}, "0.0.0.0:10911", "0.0.0.0:9876", "0.0.0.0:8080", ""},
		{"--listen by environment", []string{"GODDARD_LISTEN=::", "GODDARD_ADVERTISE=192.0.2.7"}, nil, "[::]:10911", "[::]:9876", "[::]:8080", "192.0.2.7"},
		{"IPv6 in brackets", nil, []string{"--listen", "[2001:db8::1]"}, "[2001:db8::1]:10911", "[2001:db8::1]:9876", "[2001:db8::1]:8080", ""},
		{"a name", nil, []string{"--listen", "localhost", "--advertise", "mq.example.com"}, "localhost:10911", "localhost:9876", "localhost:8080", "mq.example.com"},
		{"ports only", nil, []string{"--broker-listen", ":1911", "--nameserver-listen", ":1876", "--http-listen", ":1080"}, "127.0.0.1:1911", "127.0.0.1:1876", "127.0.0.1:1080", ""},
		{"one server has its own", nil, []string{"--listen", "0.0.0.0", "--broker-listen", "192.0.2.1:1911", "--http-listen", "127.0.0.1:8080"}, "192.0.2.1:1911", "0.0.0.0:9876", "127.0.0.1:8080", ""},
		{"settings", []string{"GODDARD_BIND_ADDRESS=192.0.2.1"}, []string{"--set", "brokerIP1=192.0.2.7"}, "192.0.2.1:10911", "127.0.0.1:9876", "127.0.0.1:8080", "192.0.2.7"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := roles{nameServer: true, broker: true}
			f, cmd := new(serverFlags), NewServer()
			cmd.ResetFlags()
			f.addTo(cmd, r)
			if err := cmd.ParseFlags(append(tt.args, "--data", t.TempDir())); err != nil {
				t.Fatal(err)
			}
			s, err := f.load(cmd.Flags(), r, tt.environ)
			if err != nil {
				t.Fatal(err)
			}
			identity, ns := s.node.Broker.Identity, s.node.NameServer.Listen
			for what, is := range map[string][2]string{
				"broker":      {addr(identity.Bind, identity.Port), tt.broker},
				"name server": {addr(ns.Bind, ns.Port), tt.nameServer},
				"http":        {s.node.HTTP, tt.http},
				"advertised":  {identity.IP, tt.advertised},
			} {
				if is[0] != is[1] {
					t.Errorf("%s: %s, want %s", what, is[0], is[1])
				}
			}
		})
	}
}

// A controller has no settings that --listen could change. It is the address of its port.
func TestControllerListens(t *testing.T) {
	t.Parallel()
	r := roles{controller: true}
	f, cmd := new(serverFlags), NewController()
	cmd.ResetFlags()
	f.addTo(cmd, r)
	if err := cmd.ParseFlags([]string{"--listen", "127.0.0.2", "--join", "127.0.0.1", "--data", t.TempDir()}); err != nil {
		t.Fatal(err)
	}
	s, err := f.load(cmd.Flags(), r, nil)
	if err != nil {
		t.Fatal(err)
	}
	if at := s.node.Cluster.Listen; at != "127.0.0.2:9878" || len(s.warnings) > 0 {
		t.Errorf("listens on %s, warnings %q", at, s.warnings)
	}
}

func TestOpenTo(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		at   node.Addresses
		says string
	}{
		{"loopback", node.Addresses{NameServer: "127.0.0.1:1", Broker: "[::1]:2"}, "this machine only"},
		{"metrics only", node.Addresses{NameServer: "127.0.0.1:1", Broker: "127.0.0.1:2", HTTP: "0.0.0.0:3"}, "this machine only"},
		{"everywhere", node.Addresses{NameServer: "0.0.0.0:1", Broker: "0.0.0.0:2"}, "without access control"},
		{"the broker", node.Addresses{NameServer: "127.0.0.1:1", Broker: "10.0.0.1:2"}, "without access control"},
		{"the name server", node.Addresses{NameServer: "[::]:1"}, "without access control"},
	} {
		if says := openTo(tt.at, nil); !strings.Contains(says, tt.says) {
			t.Errorf("%s: %q", tt.name, says)
		}
	}
}

func addr(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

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
		args := append(WithProxyOptions(strings.Fields(test.line)), "--data", home)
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

// loadFile returns the settings of a process that is started with a file.
func loadFile(t *testing.T, r roles, text string, args ...string) (*settings, error) {
	t.Helper()
	f, cmd := new(serverFlags), new(cobra.Command)
	f.addTo(cmd, r)
	if err := cmd.Flags().Parse(append(args, "-c", writeFile(t, filepath.Join(t.TempDir(), "f"), text))); err != nil {
		t.Fatal(err)
	}
	return f.load(cmd.Flags(), r, nil)
}

func TestSettingsWithoutEffectWarn(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"diskMaxUsedSpaceRatio=99":       "diskMaxUsedSpaceRatio=99 is out of range: 95 is used",
		"diskSpaceCleanForciblyRatio=95": "85 is used",
		"diskSpaceWarningLevelRatio=98":  "90 is used",
		"registerNameServerPeriod=1000":  "10000 is used",
		"metricsExporterType=LOG":        "metricsExporterType=LOG has no effect",
		"metricsGrpcExporterHeader=k:v":  "metricsGrpcExporterHeader=*** has no effect",
		"metricsPromExporterPort=5558":   "has no effect without metricsExporterType=PROM",
		"controllerAddr=127.0.0.1:9878":  "has no effect without enableControllerMode=true",
		"enableControllerInNamesrv=true": "it is a setting of a controller",
		"flushIntervalCommitLog=100":     "has no effect with flushDiskType=SYNC_FLUSH",
		"inSyncReplicas=3":               "does not wait for slaves",
		"totalReplicas=3":                "totalReplicas has no effect",
		"diskMaxUsedSpaceRatio=88":       "",
		"metricsPromExporterPort=5557":   "",
	} {
		s, err := loadFile(t, roles{broker: true}, text, "--data", t.TempDir())
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		got := append(s.warnings, s.loaded.Unsupported()...)
		if len(got) != min(len(want), 1) || want != "" && !strings.Contains(s.warnings[0], want) {
			t.Errorf("%s: warnings %q, want %q", text, got, want)
		}
	}
}

func TestControllerFiles(t *testing.T) {
	t.Parallel()
	const (
		embedded = "enableControllerInNamesrv = true\n"
		oneHost  = "controllerDLegerGroup = g\ncontrollerDLegerPeers = n0-127.0.0.1:9878;n1-127.0.0.1:9868\ncontrollerDLegerSelfId = n1\n"
		twoHosts = "controllerDLegerPeers = n0-mq-0:9878;n1-mq-1:9878\ncontrollerDLegerSelfId = n0\n"
		raft     = "controllerType=jRaft\njRaftInitConf=a:9880,b:9880\njRaftServerId=b:9880\njRaftControllerRPCAddr=a:9770,b:9771\n"
	)
	nameServer, controller := roles{nameServer: true}, roles{controller: true}
	for _, row := range []struct {
		r          roles
		text, want string // listen, advertise, join and the end of the directory; or an error
	}{
		{nameServer, embedded + oneHost, "0.0.0.0:9868 127.0.0.1 [127.0.0.1:9878 127.0.0.1:9868] goddard-data/n1/controller"},
		{controller, oneHost, "0.0.0.0:9868 127.0.0.1 [127.0.0.1:9878 127.0.0.1:9868] goddard-data/n1/controller"},
		{controller, twoHosts, "0.0.0.0:9878 mq-0 [mq-0:9878 mq-1:9878] goddard-data/controller"},
		{nameServer, embedded + twoHosts + "controllerStorePath=state", "0.0.0.0:9878 mq-0 [mq-0:9878 mq-1:9878] state/goddard-n0/controller"},
		{controller, raft, "0.0.0.0:9771 b [a:9770 b:9771] goddard-data/controller"},
		{nameServer, embedded, "controllerDLegerPeers is missing"},
		{nameServer, embedded + twoHosts + "controllerDLegerSelfId=n7", "want one of n0, n1"},
		{controller, "controllerDLegerPeers=127.0.0.1:9878", "want ID-HOST:PORT"},
		{controller, "controllerDLegerPeers=n0-host", "want HOST:PORT"},
		{controller, "", "--join is missing"},
	} {
		s, err := loadFile(t, row.r, row.text)
		if err != nil {
			if !strings.Contains(err.Error(), row.want) {
				t.Errorf("%q: %v, want %s", row.text, err, row.want)
			}
			continue
		}
		c, wd := s.node.Cluster, filepath.Dir(strings.TrimSuffix(s.data, string(filepath.Separator)+"n1"))
		dir := strings.TrimPrefix(c.Dir, wd+string(filepath.Separator))
		if got := fmt.Sprintf("%s %s %v %s", c.Listen, c.Advertise, c.Join, filepath.ToSlash(dir)); got != row.want || len(s.loaded.Unsupported()) > 0 || !s.node.HTTPOptional {
			t.Errorf("%q: %s, want %s; %q", row.text, got, row.want, s.loaded.Unsupported())
		}
		if n := s.node.NameServer; n != nil && !strings.HasPrefix(n.Files.KV, s.data) {
			t.Errorf("%q: the name server uses %s", row.text, n.Files.KV)
		}
	}
	if s, err := loadFile(t, nameServer, oneHost); err != nil || s.node.Cluster != nil ||
		!slices.ContainsFunc(s.warnings, func(w string) bool { return strings.Contains(w, "without enableControllerInNamesrv=true") }) {
		t.Errorf("a name server without a controller: %v", err)
	}
}

func TestHTTPPortThatNobodyAskedFor(t *testing.T) {
	t.Parallel()
	server := roles{nameServer: true, broker: true, console: true, proxy: true}
	for _, row := range []struct {
		roles          roles
		flags          string
		open, optional bool
	}{
		{roles{nameServer: true}, "", true, true},
		{roles{broker: true}, "", true, true},
		{roles{proxy: true}, "", true, true},
		{server, "", true, true},
		{server, "--console", true, false},
		{roles{console: true}, "", true, false},
		{roles{broker: true}, "--http-listen :8080", true, false},
		{roles{broker: true}, "--as-script", false, false},
	} {
		cmd, f := new(cobra.Command), new(serverFlags)
		f.addTo(cmd, row.roles)
		if err := cmd.ParseFlags(append(strings.Fields(row.flags), "--data", t.TempDir())); err != nil {
			t.Fatal(err)
		}
		s, err := f.load(cmd.Flags(), row.roles, nil)
		if err != nil {
			t.Fatal(err)
		}
		if (s.node.HTTP != "") != row.open || s.node.HTTPOptional != row.optional {
			t.Errorf("%+v: %q, optional: %t", row, s.node.HTTP, s.node.HTTPOptional)
		}
	}
}

func TestTLSFileOverridesMainFileButNoFlags(t *testing.T) {
	t.Parallel()
	file := writeFile(t, filepath.Join(t.TempDir(), "tls.properties"), "tls.server.mode=enforcing\ntls.server.keyPath=file\ntls.server.keyPassword=se #cret\n")
	s, err := loadFile(t, roles{broker: true}, "tls.server.mode=disabled\ntls.config.file="+filepath.ToSlash(file), "--set", "tls.server.keyPath=flag")
	if err != nil {
		t.Fatal(err)
	}
	if got := s.node.TLS.Settings; got.Mode != "enforcing" || got.ServerKey != "flag" || got.ServerPass != "se #cret" {
		t.Errorf("settings %+v", got)
	}
	var out strings.Builder
	if err := s.print(&out, &out); err != nil || strings.Contains(out.String(), "cret") || !strings.Contains(out.String(), "keyPassword=***") {
		t.Errorf("--print-config: %v\n%s", err, out.String())
	}
}
