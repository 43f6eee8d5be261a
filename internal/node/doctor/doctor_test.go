// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// diagnosed returns the findings of Diagnose by check.
func diagnosed(t *testing.T, cfg node.Config) map[string]Finding {
	t.Helper()
	all := map[string]Finding{}
	for _, f := range Diagnose(t.Context(), cfg) {
		all[f.Check] = f
		if f.Severity != OK && f.Remedy == "" && f.Check != "address for clients" {
			t.Errorf("%s: no remedy for %q", f.Check, f.Text)
		}
	}
	return all
}

func doctorConfig(t *testing.T) node.Config {
	cfg := node.Defaults(true, true)
	cfg.NameServer.Listen.Bind, cfg.NameServer.Listen.Port = "127.0.0.1", 0
	cfg.Broker.Identity.Bind, cfg.Broker.Identity.Port = "127.0.0.1", 0
	cfg.Broker.Store.Root = filepath.Join(t.TempDir(), "new", "store")
	return cfg
}

func TestDiagnose(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	got := diagnosed(t, cfg)
	for _, check := range []string{"ports", "address for clients"} {
		if got[check].Severity != OK {
			t.Errorf("%s: %+v", check, got[check])
		}
	}
	for _, check := range []string{"disk space", "disk speed"} {
		if got[check].Text == "" {
			t.Errorf("no result for %s", check)
		}
	}
	if _, err := os.Stat(filepath.Dir(cfg.Broker.Store.Root)); err == nil {
		t.Error("the data directory was created")
	}
	taken := occupy(t, "127.0.0.1:0")
	cfg.Broker.Identity.Port, cfg.Broker.Names.Addrs = portOf(taken), []string{testport.Addr(testport.Claim(t))}
	got = diagnosed(t, cfg)
	for _, check := range []string{"ports", "name servers"} {
		if got[check].Severity != Failure {
			t.Errorf("%s: %+v", check, got[check])
		}
	}
	if !strings.Contains(got["ports"].Text, taken.Addr().String()) {
		t.Errorf("the port is not named: %s", got["ports"].Text)
	}

	const portStep = 10 // between the brokers of a server
	cfg = doctorConfig(t)
	taken = occupy(t, testport.Addr(testport.Claim(t, -portStep)))
	cfg.Broker.Identity.Port, cfg.Cluster = portOf(taken)-portStep, &node.ClusterConfig{Groups: 2}
	if got := diagnosed(t, cfg)["ports"]; got.Severity != Warning || !strings.Contains(got.Text, strconv.Itoa(int(portOf(taken)))) {
		t.Errorf("the port of a further group is in use: %+v", got)
	}
}

// The ports of a running server are in use, so its readiness counts.
func TestDiagnoseRunningServer(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	root := cfg.Broker.Store.Root
	if err := os.MkdirAll(root, 0o755); err != nil {
		t.Fatal(err)
	}
	lock, err := vfs.OS.Lock(filepath.Join(root, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Close() }()
	var ready atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" || !ready.Load() {
			http.Error(w, "broker: starting", http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	cfg.HTTP = server.Listener.Addr().String()
	if f := diagnosed(t, cfg)["running server"]; f.Severity != Failure || !strings.Contains(f.Text, "broker: starting") {
		t.Errorf("while it starts: %+v", f)
	}
	ready.Store(true)
	if f := diagnosed(t, cfg)["running server"]; f.Severity != OK {
		t.Errorf("when it is ready: %+v", f)
	}
}

// The disk is judged by the levels that the broker uses, also if a setting is out of range.
func TestDiagnoseDiskSpace(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		expired, refuse int32 // diskMaxUsedSpaceRatio and diskSpaceWarningLevelRatio
		used            int64 // percent
		want            Severity
		text            string
	}{
		{75, 90, 70, OK, "70 % of the disk"},
		{75, 90, 77, Warning, "refused above 90 %"},
		{75, 90, 91, Failure, "refused above 90 %"},
		{88, 90, 77, OK, "77 % of the disk"},
		{88, 90, 87, Warning, "refused above 90 %"}, // messages are removed above 85 %
		{75, 98, 93, Failure, "refused above 90 %"},
		{75, -1, 20, OK, "20 % of the disk"},
		{75, -1, 40, Failure, "refused above 35 %"},
	} {
		cfg := doctorConfig(t)
		cfg.Broker.Store.Retention.MaxUsedPercent, cfg.Broker.Store.Retention.WarningPercent = tt.expired, tt.refuse
		d, free := diagnosis{cfg: &cfg}, (100-tt.used)<<30
		d.judgeDisk("/data", vfs.Usage{Total: 100 << 30, Free: free, Available: free}, nil)
		if len(d.findings) != 1 || d.findings[0].Severity != tt.want || !strings.Contains(d.findings[0].Text, tt.text) {
			t.Errorf("%+v: %+v", tt, d.findings)
		}
	}
}

func TestDiagnoseInodes(t *testing.T) {
	t.Parallel()
	for free, want := range map[int64]Severity{0: Failure, 500: Warning, 5000: OK} {
		cfg := doctorConfig(t)
		d := diagnosis{cfg: &cfg}
		d.judgeDisk("/data", vfs.Usage{Total: 100 << 30, Free: 89 << 30, Available: 89 << 30, Inodes: 1 << 20, FreeInodes: free}, nil)
		if f := d.findings[0]; f.Severity != want || strings.Contains(f.Text, "inodes") == (want == OK) {
			t.Errorf("%d free inodes: %+v", free, f)
		}
	}
}

func TestDiagnoseBackupSettingsThatStopTheStart(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	cfg.Broker.Backup.URL, cfg.Broker.Backup.KeyFile = "file://"+t.TempDir(), filepath.Join(t.TempDir(), "missing")
	if f := diagnosed(t, cfg)["backups"]; f.Severity != Failure {
		t.Errorf("without the key file: %+v", f)
	}
}

// occupy keeps a port in use until the test ends.
func occupy(t *testing.T, addr string) net.Listener {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func portOf(l net.Listener) int32 { return int32(l.Addr().(*net.TCPAddr).Port) }

func TestDiagnoseNamesListeners(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	cfg.Listeners = []node.ListenerConfig{{Name: "outside", Bind: "127.0.0.1:0", Advertised: "mq.example.com:8080"}}
	got := diagnosed(t, cfg)["address for clients"]
	if !strings.Contains(got.Text, "mq.example.com:8080 through the listener outside") {
		t.Errorf("%+v", got)
	}
}

func TestDiagnoseKafkaEndpoint(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	taken := occupy(t, "127.0.0.1:0").Addr().String()
	cfg.Kafka = &node.KafkaConfig{Listen: taken}
	got := diagnosed(t, cfg)
	if ports := got["ports"]; ports.Severity != Failure || !strings.Contains(ports.Text, node.RoleKafka) || !strings.Contains(ports.Text, taken) {
		t.Errorf("the port is in use: %+v", ports)
	}
	if address := got["Kafka endpoint"]; !strings.HasSuffix(address.Text, " "+taken) {
		t.Errorf("the default address: %+v", address)
	}
	cfg.Kafka = &node.KafkaConfig{Listen: "127.0.0.1:0", Advertise: "mq.example.com:9092"}
	if got := diagnosed(t, cfg); got["ports"].Severity != OK || !strings.HasSuffix(got["Kafka endpoint"].Text, " mq.example.com:9092") {
		t.Errorf("%+v", got)
	}
}
