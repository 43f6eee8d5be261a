// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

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
		"metricsExporterType=OTLP_GRPC":  "ignored: metricsGrpcExporterTarget is empty",
		"metricsGrpcExporterHeader=k:v":  "metricsGrpcExporterHeader=*** has no effect",
		"metricsPromExporterPort=5558":   "has no effect without metricsExporterType=PROM",
		"controllerAddr=127.0.0.1:9878":  "has no effect without enableControllerMode=true",
		"enableControllerInNamesrv=true": "it is a setting of a controller",
		"flushIntervalCommitLog=100":     "has no effect with flushDiskType=SYNC_FLUSH",
		"inSyncReplicas=3":               "does not wait for slaves",
		"totalReplicas=3":                "totalReplicas has no effect",
		"deleteWhen=4:00":                "ignored: deleteWhen",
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

// The files have the settings of RocketMQ's quick start for controllers.
func TestControllerModeFilesElectAMaster(t *testing.T) {
	t.Parallel()
	controller, dir := testport.Addr(testport.Claim(t)), t.TempDir() // the file has to name the port
	file := writeFile(t, filepath.Join(dir, "namesrv.conf"),
		"enableControllerInNamesrv = true\ncontrollerDLegerGroup = group1\ncontrollerDLegerPeers = n0-"+controller+"\ncontrollerDLegerSelfId = n0\n")
	args := quiet(t, "nameserver", "-c", file, "--listen", "127.0.0.1")
	names := start(t, args...).says["name server"]
	file = writeFile(t, filepath.Join(dir, "broker.conf"), "brokerName = broker-a\nbrokerId = -1\nbrokerRole = SLAVE\nenableControllerMode = true\n"+
		"controllerAddr = "+controller+"\nnamesrvAddr = http://"+names+"\nallAckInSyncStateSet=true\n")
	for range 2 {
		start(t, quiet(t, "broker", "-c", file, "--listen", "127.0.0.1")...)
	}
	eventually(t, "a master and a slave in sync", func() bool {
		got := printed(t, "cluster", "describe", "-n", "http://"+names, "-o", "json")
		return strings.Count(got.out, `"inSync":true`) == 2 && strings.Contains(got.out, `"id":0`)
	})
}

func TestPrometheusPort(t *testing.T) {
	t.Parallel()
	serving := regexp.MustCompile(`serving metrics.* addr=127.0.0.1:(\d+)`)
	with := func(port string) *process {
		file := writeFile(t, filepath.Join(t.TempDir(), "f"), "metricsLabel=region:eu\nmetricsExporterType=PROM\nmetricsPromExporterPort="+port+"\n")
		return start(t, quiet(t, "broker", "-c", file, "--listen", "127.0.0.1")...)
	}
	first := with("0")
	eventually(t, "the port is logged", func() bool { return serving.MatchString(first.stderr.String()) })
	port := serving.FindStringSubmatch(first.stderr.String())[1]
	if status, body := get(t, "http://127.0.0.1:"+port+"/metrics"); status != http.StatusOK || !strings.Contains(body, "rocketmq_topic_number") ||
		!strings.Contains(body, `region="eu"`) {
		t.Errorf("status %d, %.200s", status, body)
	}
	second := with(port)
	eventually(t, "a warning", func() bool { return strings.Contains(second.stderr.String(), "choose another metricsPromExporterPort") })
	if got := printed(t, "broker", "-p"); strings.Contains(got.out, "metricsProm") || strings.Count(got.out, "metricsExporterType=DISABLE") != 1 {
		t.Errorf("the printed defaults have changed:\n%s", got.out)
	}
}

func TestDoctorWarnsOfACommentInAPath(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "f"), "storePathRootDir="+filepath.ToSlash(dir)+"/st # data\n")
	got := printed(t, "doctor", "-c", file, "--data", dir, "--listen", "127.0.0.1", "--nameserver-listen", ":0", "--broker-listen", ":0", "--http-listen", "")
	if !strings.Contains(got.out, "the comment is part of the name") || strings.Contains(got.out, "all settings are valid") {
		t.Errorf("%+v", got)
	}
}

func TestSavedValueAboveANewerLimit(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for _, file := range []string{"store/config/broker.properties", "namesrv/namesrv.properties"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(data, file)), 0o700); err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(data, file), "shutdownWaitTimeSeconds=7200\n")
	}
	for _, role := range []string{"broker", "nameserver"} {
		if got := printed(t, role, "-p", "--data", data); got.code != exitOK || !strings.Contains(got.out, "shutdownWaitTimeSeconds=3600\n") || !strings.Contains(got.err, "3600 is used") {
			t.Errorf("%s: exit %d, %s", role, got.code, got.err)
		}
	}
}

func TestConvertUsesTheValuesThatAServerWould(t *testing.T) {
	t.Parallel()
	file := writeFile(t, filepath.Join(t.TempDir(), "f"), "storePathRootDir=/s\nfileReservedTime=1\nfileReservedTime=48\nflushDiskType=ASYNC_FLUSH # fast\n"+
		"mapedFileSizeConsumeQueue=300000\nmetricsExporterType=PROM\nmetricsPromExporterPort=5558\n")
	got := printed(t, "config", "convert", file)
	if _, settings, _ := strings.Cut(got.out, "\n"); settings != "storePathRootDir=/s\nfileReservedTime=48\nflushDiskType=ASYNC_FLUSH\nmetricsExporterType=PROM\nmetricsPromExporterPort=5558\n" {
		t.Errorf("%+v", got)
	}
}

func TestConvertNamesWhatWouldStopTheStart(t *testing.T) {
	t.Parallel()
	got := printed(t, "config", "convert", writeFile(t, filepath.Join(t.TempDir(), "f"), "brokerName=two words\n"))
	if !strings.Contains(got.err, "no server starts with the converted file: brokerName=") {
		t.Errorf("%+v", got)
	}
}
