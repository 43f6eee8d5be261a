// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// manifest has the fields of Kubernetes objects that decide how a server starts.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Replicas int
		Ports    []struct{ Port int }
		NotReady bool `yaml:"publishNotReadyAddresses"`
		Template struct{ Spec podSpec }
	}
}

type probeSpec struct {
	HTTP struct{ Path string } `yaml:"httpGet"`
}

type podSpec struct {
	Spread             []map[string]any `yaml:"topologySpreadConstraints"`
	ServiceAccountName string           `yaml:"serviceAccountName"`
	GraceSeconds       int              `yaml:"terminationGracePeriodSeconds"`
	Containers         []struct {
		Image     string
		Lifecycle any
		Args      []string
		Readiness probeSpec `yaml:"readinessProbe"`
		Startup   probeSpec `yaml:"startupProbe"`
		Env       []struct {
			Name, Value string
			From        struct {
				Field     any                  `yaml:"fieldRef"`
				ConfigMap struct{ Key string } `yaml:"configMapKeyRef"`
			} `yaml:"valueFrom"`
		}
		EnvFrom []struct {
			Secret struct{ Name string } `yaml:"secretRef"`
		} `yaml:"envFrom"`
		Mounts []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
	}
	Volumes []struct {
		Name      string
		ConfigMap struct{ Name string } `yaml:"configMap"`
		Secret    struct {
			Name string `yaml:"secretName"`
		}
		HostPath struct{ Path string } `yaml:"hostPath"`
	}
}

// renderText returns the manifests of the release mq. It has no access control, unless the values say otherwise.
func renderText(t *testing.T, values string, flags ...string) ([]byte, error) {
	helm := os.Getenv("E2E_HELM")
	if helm == "" {
		t.Skip("needs helm: run make chart")
	}
	choice := filepath.Join(t.TempDir(), "choice.yaml")
	if err := os.WriteFile(choice, []byte("auth: false"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"template", "mq", "../../deploy/helm/goddard", "-n", "test", "-f", choice, "-f", "-"}
	cmd := exec.CommandContext(t.Context(), helm, append(args, flags...)...)
	var stderr strings.Builder
	cmd.Stdin, cmd.Stderr, cmd.Env = strings.NewReader(values), &stderr, []string{"HOME=" + t.TempDir()}
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	return out, nil
}

// renderChart returns the objects of the release mq by kind, and by KIND/NAME.
func renderChart(t *testing.T, values string, flags ...string) (map[string]manifest, error) {
	out, err := renderText(t, values, flags...)
	if err != nil {
		return nil, err
	}
	objects := map[string]manifest{}
	for d := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var m manifest
		if err := d.Decode(&m); errors.Is(err, io.EOF) {
			return objects, nil
		} else if err != nil {
			return nil, err
		}
		objects[m.Kind], objects[m.Kind+"/"+m.Metadata.Name] = m, m
	}
}

// chartSecrets returns the entries of the Secrets that the page about a production cluster names.
func chartSecrets(t *testing.T) map[string]map[string]string {
	read := func(path string) string {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	ca := testcert.Authority(t)
	cert := ca.Sign(t, &x509.Certificate{DNSNames: []string{"mq.test.svc"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	return map[string]map[string]string{
		"mq-tls":  {"ca.crt": read(ca.CertFile), "tls.crt": read(cert.CertFile), "tls.key": read(cert.KeyFile)},
		"mq-keys": {"cluster.key": read(keyFile(t, "c")), "backup.key": read(keyFile(t, "b")), "admin.key": "the-key-of-admin\n"},
		"mq-peer": {"GODDARD_MIRROR_ACCESS_KEY": "admin", "GODDARD_MIRROR_SECRET_KEY": "the-key-of-admin"},
		"mq-s3":   {"AWS_ACCESS_KEY_ID": "id-in-secret", "AWS_SECRET_ACCESS_KEY": "test"},
	}
}

// installChart starts a process for each pod. Mounts become temporary directories, and the names of pods become ports on loopback. inPod
// waits until a script, run with the environment of a pod, prints a text.
func installChart(t *testing.T, values string, flags ...string) (pods []*process, inPod func(script, text string)) {
	return installChartWith(t, chartSecrets(t), values, flags...)
}

// installChartWith is like installChart, but takes the entries of each Secret.
func installChartWith(
	t *testing.T, entries map[string]map[string]string, values string, flags ...string,
) (pods []*process, inPod func(script, text string)) {
	objects, err := renderChart(t, values, flags...)
	if err != nil {
		t.Fatal(err)
	}
	set := objects["StatefulSet"].Spec
	pod, container := set.Template.Spec, set.Template.Spec.Containers[0]
	if got := objects["ServiceAccount"].Metadata.Name; got != pod.ServiceAccountName {
		t.Errorf("account %q is created, and %q used", got, pod.ServiceAccountName)
	}
	entries[objects["ConfigMap"].Metadata.Name] = objects["ConfigMap"].Data
	volumes := map[string]string{}
	for _, v := range pod.Volumes {
		volumes[v.Name] = cmp.Or(v.HostPath.Path, t.TempDir())
		for name, content := range entries[v.Secret.Name+v.ConfigMap.Name] {
			if err := os.WriteFile(filepath.Join(volumes[v.Name], name), []byte(content), 0o440); err != nil {
				t.Fatal(err)
			}
		}
	}
	places := []string{"$(POD).mq.test.svc", "127.0.0.1"}
	for _, m := range container.Mounts {
		places = append(places, m.Path+"/", cmp.Or(volumes[m.Name], t.TempDir())+"/")
	}
	var addrs, env []string
	for i := range set.Replicas {
		addrs = append(addrs, address(freePort(t)))
		places = append(places, fmt.Sprintf("mq-%d.mq.test.svc:9876", i), addrs[i])
	}
	if container.Args == nil {
		container.Args = []string{"server"}
	} // of the image
	for i, addr := range addrs {
		env = []string{"GODDARD_DATA=" + t.TempDir(), "NAMESRV_ADDR=" + addr}
		for _, from := range container.EnvFrom {
			for name, value := range entries[from.Secret.Name] {
				env = append(env, name+"="+value)
			}
		}
		for _, v := range container.Env {
			switch {
			case v.From.ConfigMap.Key != "":
				v.Value = objects["ConfigMap"].Data[v.From.ConfigMap.Key]
			case v.From.Field != nil:
				v.Value = fmt.Sprint("mq-", i)
			}
			if v.Name == "GODDARD_LISTENER" { // Each pod needs a port of its own.
				v.Value = strings.Replace(v.Value, "=:9880,", "="+address(freePort(t))+",", 1)
			}
			if v.Name == "GODDARD_KAFKA_LISTEN" && v.Value == ":9092" {
				v.Value = ":0"
			}
			env = append(env, v.Name+"="+strings.NewReplacer(places...).Replace(v.Value))
		}
		pods = append(pods, startMachine(t, addr, env, container.Args))
	}
	awaitOutput(t, "started in", len(pods), pods)
	home := t.TempDir()
	return pods, func(script, text string) {
		t.Helper()
		var out string
		defer func() { t.Logf("%s: %s", script, out) }()
		testrun.Eventually(t, script+" prints "+text, func() bool {
			out, _ = shell(t, home, env, script)
			return strings.Contains(out, text)
		})
	}
}

func TestChartWithDefaults(t *testing.T) {
	t.Parallel()
	// Values that are missing after helm upgrade --reuse-values.
	_, inPod := installChart(t, "{auth: null, firstKey: null, backup: null, mirror: null, s3: null, kafka: null, stopGuard: null, serviceAccount: null}",
		"--is-upgrade")
	inPod("goddard backup status", "no backups are scheduled")
	inPod("echo auth=$GODDARD_AUTH", "auth=off")
}

func TestChartNeedsOnlyTheClusterKey(t *testing.T) {
	t.Parallel()
	_, inPod := installChart(t, "{auth: true, clusterKey: {secretName: mq-keys, secretKey: cluster.key}}")
	inPod("goddard user list", "admin")
	inPod("export GODDARD_CLUSTER_KEY_FILE=; goddard user list", "not signed")
}

func TestChartForProduction(t *testing.T) {
	t.Parallel()
	pods, inPod := installChart(t, productionBlocks(t, "yaml")[0]+`
serviceAccount: {create: true}
extraArgs: [--groups, 2]
extraEnv: [{name: GODDARD_BROKER_CLUSTER_NAME, value: from-env}]
extraVolumeMounts: [{name: shared, mountPath: /shared}]
extraVolumes: [{name: shared, hostPath: {path: "`+t.TempDir()+`"}}]`, "--set", "backup.url=file:///shared/mq")
	inPod("goddard acl grant shop --produce orders; echo granted", "granted")
	inPod("export GODDARD_CLUSTER_KEY_FILE=; goddard user list", "not signed")
	inPod("export GODDARD_CLUSTER_KEY_FILE= GODDARD_ACCESS_KEY=admin GODDARD_SECRET_KEY=the-key-of-admin; goddard user list", "shop")
	inPod("goddard listener list", "mq-clients.test.svc:9880")
	inPod("goddard backup status -o json", "encrypted")
	inPod("goddard backup create $GODDARD_BACKUP_URL", "from-env (broker-a, broker-b)")
	for _, p := range pods {
		if log := p.log.String(); strings.Contains(log, "the-key-of-admin") || strings.Contains(log, "admin, password") {
			t.Error("a secret is in the log")
		}
	}
}

func TestChartPassesCredentialsToS3(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "<Error><Code>AccessDenied</Code><Message>"+r.Header.Get("Authorization")+"</Message></Error>", http.StatusForbidden)
	}))
	t.Cleanup(service.Close)
	_, inPod := installChart(t, `{replicas: 1, s3: {secretName: mq-s3}, backup: {url: "s3://bucket?region=test&endpoint=`+service.URL+`"}}`)
	inPod("goddard backup status", "Credential=id-in-secret/")
}

func TestChartGivesServingzToTheServicesOfClients(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][2]string{
		"{}":                        {"/readyz", ""},
		"listener: {enabled: true}": {"/servingz", ""},
		"kafka: {enabled: true}":    {"/servingz", ""},
		"{listener: {enabled: true}, stopGuard: {enabled: false}}": {"/servingz", "/readyz"},
		"listener: {enabled: true, healthPath: /readyz}":           {"/readyz", ""},

		"ingress: {enabled: true, hosts: [{host: mq.test}]}":                   {"/servingz", ""},
		"{ingress: {enabled: true, hosts: [{host: mq.test}]}, listener: null}": {"/servingz", ""},
	} {
		objects, err := renderChart(t, values)
		if err != nil {
			t.Fatal(err)
		}
		c := objects["StatefulSet"].Spec.Template.Spec.Containers[0]
		if got := [2]string{c.Readiness.HTTP.Path, c.Startup.HTTP.Path}; got != want {
			t.Errorf("%s: readiness and startup probes are %q, want %q", values, got, want)
		}
	}
}

func TestChartWithAListener(t *testing.T) {
	t.Parallel()
	objects, err := renderChart(t, "listener: {enabled: true, groupPorts: 2}")
	if service := objects["Service/mq-clients"].Spec; err != nil || service.NotReady || fmt.Sprint(service.Ports) != "[{9880} {9890} {9900}]" {
		t.Errorf("%+v, %v", service, err)
	}
	port := freePort(t)
	_, inPod := installChart(t, fmt.Sprintf("{replicas: 1, listener: {enabled: true, port: %d, advertise: 'localhost:%[1]d', service: {type: LoadBalancer}}}", port))
	inPod("goddard listener list", fmt.Sprint("localhost:", port))
	inPod("export NAMESRV_ADDR="+address(port)+"; goddard produce orders through-the-listener && goddard consume orders", "through-the-listener")
}

func TestChartForAMirror(t *testing.T) {
	t.Parallel()
	const key = "clusterKey: {secretName: mq-keys, secretKey: cluster.key}"
	_, atSource := installChart(t, "{replicas: 1, "+key+"}")
	file := filepath.Join(t.TempDir(), "address")
	atSource("printf %s $NAMESRV_ADDR > "+file+" && goddard topic create orders && echo created", "created")
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, inPod := installChart(t, fmt.Sprintf("mirror: {nameServers: [%q], credentials: {secretName: mq-peer}, %s}", source, key))
	inPod("echo copies: $(goddard mirror status | grep -c following)", "copies: 3")
	inPod("goddard topic list", "orders")
}

func TestChartRefusesMistakes(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"mirror: {credentials: {secretName: c}}":                                        "need mirror.nameServers",
		"mirror: {nameServers: [s], clusterKey: {secretName: k}, tls: {enabled: true}}": "excludes mirror.tls",

		"replicas: three":     "replicas",
		"storage: 50GB":       "storage",
		"tls: {mode: strict}": "mode",
		"listener: {enabled: true, service: {type: LoadBalancer}}": "needs listener.advertise",
		"listener: {enabled: true, healthPath: /healthz}":          "must be /servingz or /readyz",
		"listener: {enabled: true, port: 9876}":                    "use 9876 themselves",
		"listener: {enabled: true, port: 10921}":                   "use 10921 themselves",
		"listener: {enabled: true, port: 9856, groupPorts: 3}":     "use 9876 themselves",
		"listener: {enabled: true, port: 65530, groupPorts: 1}":    "65540 is above 65535",

		"kafka: {enabled: true, service: {type: LoadBalancer}}":                "needs kafka.advertise",
		"kafka: {enabled: true, advertise: 'mq:1', service: {type: NodePort}}": "needs kafka.service.nodePort",
		"kafka: {enabled: true, advertise: mq}":                                "advertise",
		"kafka: {enabled: true, port: 10912}":                                  "use 10912 themselves",
		"{kafka: {enabled: true, port: 9880}, listener: {enabled: true}}":      "use 9880 themselves",

		"config: {drainTimeSeconds: soon}":       "want a whole number of seconds",
		"config: {drainTimeSeconds: 2M}":         "want a whole number of seconds",
		"config: {drainTimeSeconds: 1500ms}":     "want a whole number of seconds",
		"podLabels: {app.kubernetes.io/name: x}": "Use another label",
		"podLabels: {version: 1.10}":             "Put it in quotes",
		"ingress: {enabled: true}":               "needs ingress.hosts",

		"serviceMonitor: {enabled: true, interval: 5, scrapeTimeout: 1m}": "must not be longer",

		"{serviceMonitor: {enabled: true}, auth: true, firstKey: {secretName: f}, clusterKey: {secretName: k}}": "needs a login",

		"image: {tag: 1.10}": "Put the tag in quotes",
		"image: {tag: 2.0}":  "Put the tag in quotes",

		"auth: on":                               "needs clusterKey",
		"{auth: on, replicas: 1}":                "needs clusterKey",
		"auth: ''":                               "choose about access control",
		"auth: null":                             "choose about access control",
		"{auth: log, firstKey: {secretName: k}}": "needs clusterKey",
		"auth: {enabled: true}":                  "want true, false or log",
		"config: {auth: on}":                     "use the value auth",
		"backup: {url: u, interval: 24h}":        "milliseconds",
	} {
		if _, err := renderChart(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", values, err, want)
		}
	}
}

func TestChartSpreadsOverZones(t *testing.T) {
	t.Parallel()
	const rule = "[map[labelSelector:map[matchLabels:map[app.kubernetes.io/instance:mq app.kubernetes.io/name:goddard]] maxSkew:1 topologyKey:topology.kubernetes.io/zone whenUnsatisfiable:"
	for values, want := range map[string]string{"{}": rule + "ScheduleAnyway]]", "zoneSpread: DoNotSchedule": rule + "DoNotSchedule]]", `zoneSpread: ""`: "[]", "zoneSpread: null": "[]"} {
		objects, err := renderChart(t, values)
		if got := fmt.Sprint(objects["StatefulSet"].Spec.Template.Spec.Spread); err != nil || got != want {
			t.Errorf("%s: %s, %v", values, got, err)
		}
	}
}
