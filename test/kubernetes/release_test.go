// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

const (
	chart    = "../../deploy/helm/goddard"
	adminKey = "the-secret-key-of-admin"
)

// commonValues make small clusters that clients reach through the Service mq-clients.
const commonValues = `
listener: {enabled: true}
config: {mappedFileSizeCommitLog: 4194304}
extraArgs: [--memory, 512MiB]
`

// productionValues use the Secrets of createSecrets.
const productionValues = `
auth: true
tls: {secretName: mq-tls}
clusterKey: {secretName: mq-keys, secretKey: cluster.key}
firstKey: {secretName: mq-keys, secretKey: admin.key}
`

// release is the Helm release mq in a namespace of its own.
type release struct {
	t         *testing.T
	namespace string
	options   []client.Option // for clients of the release
	began     time.Time
}

func newRelease(t *testing.T, namespace string) *release {
	if programs == "" {
		t.Skip("needs the programs of Kubernetes: run make chart")
	}
	t.Parallel()
	r := &release{t: t, namespace: namespace, began: time.Now()}
	r.options = []client.Option{client.NameServers("mq-clients." + namespace + ".svc:9880")}
	r.must(call(http.MethodPost, "/api/v1/namespaces", fields{"metadata": fields{"name": namespace}}, nil))
	t.Cleanup(func() {
		for _, p := range nodes.podsIn(namespace) {
			if p.unclean.Load() {
				t.Errorf("%s has not stopped cleanly after SIGTERM", p.Metadata.Name)
			}
		}
		for _, p := range nodes.podsIn(namespace) {
			if t.Failed() {
				t.Logf("the log of %s:\n%s", p.Metadata.Name, tail(p.logPath))
			}
			p.crash()
		}
	})
	return r
}

func (r *release) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// step logs the next step of a scenario.
func (r *release) step(name string) {
	r.t.Helper()
	r.t.Logf("after %3.0f s: %s", time.Since(r.began).Seconds(), name)
}

// await repeats a check until it succeeds.
func (r *release) await(check func() error) {
	r.t.Helper()
	r.must(poll(r.t.Context(), check))
}

// try runs helm or kubectl in the namespace. The error contains the output.
func (r *release) try(input, line string) (string, error) {
	cmd := tool(r.t.Context(), append(strings.Fields(line), "--namespace", r.namespace)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return string(out), nil
}

// run is try for a command that must succeed.
func (r *release) run(input, line string) string {
	r.t.Helper()
	out, err := r.try(input, line)
	r.must(err)
	return out
}

// install installs the chart with values in YAML, and with further ones in the form of Helm's flag --set.
func (r *release) install(values string, set ...string) {
	r.t.Helper()
	set = append(set, "image.tag="+newTag)
	if !strings.Contains(values, "\nauth:") {
		set = append(set, "auth=false")
	}
	r.run(commonValues+values, "helm install mq "+chart+" --values - --set "+strings.Join(set, ","))
	r.awaitRollout()
}

// upgrade changes values of the release, and returns the output of Helm.
func (r *release) upgrade(set string) (string, error) {
	return r.try("", "helm upgrade mq "+chart+" --reuse-values --set "+set)
}

func (r *release) mustUpgrade(set string) string {
	r.t.Helper()
	out, err := r.upgrade(set)
	r.must(err)
	return out
}

// wantError checks that an error contains a text.
func (r *release) wantError(err error, text string) {
	r.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		r.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// awaitRollout waits until the StatefulSet has exactly its pods, all of them up to date and ready.
func (r *release) awaitRollout() {
	r.t.Helper()
	r.await(func() error {
		var set struct {
			object
			Spec   struct{ Replicas int }
			Status struct{ ObservedGeneration, UpdatedReplicas int }
		}
		if err := get("/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/mq", &set); err != nil {
			return err
		}
		if set.Status.ObservedGeneration != set.Metadata.Generation || set.Status.UpdatedReplicas != set.Spec.Replicas {
			return fmt.Errorf("the rollout has not ended: %+v", set.Status)
		}
		return r.hasReadyPods(set.Spec.Replicas)
	})
}

// hasReadyPods returns an error unless the release has a number of pods, and the Service leads to each of them.
func (r *release) hasReadyPods(want int) error {
	pods, err := list[*podObject](pathOf(r.namespace, "pods", "?labelSelector=app.kubernetes.io/name=goddard"))
	if err != nil {
		return err
	}
	for _, p := range pods {
		if !p.isReady() {
			return fmt.Errorf("%s is not ready", p.Metadata.Name)
		}
	}
	if len(pods) != want || len(r.backends()) != want {
		return fmt.Errorf("there are %d pods, and the Service has %v, want %d", len(pods), r.backends(), want)
	}
	return nil
}

// backends returns the addresses of the pods to which the Service mq-clients leads.
func (r *release) backends() []string {
	d := services.Load()
	for _, clusterIP := range d.names["mq-clients."+r.namespace+".svc"] {
		return d.backends[clusterIP]
	}
	return nil
}

// pod returns the newest pod with a name.
func (r *release) pod(name string) *pod {
	r.t.Helper()
	for _, p := range slices.Backward(nodes.podsIn(r.namespace)) {
		if p.Metadata.Name == name {
			return p
		}
	}
	r.t.Fatalf("there is no pod %s", name)
	return nil
}

// host returns the DNS name of a pod.
func (r *release) host(pod string) string { return pod + ".mq." + r.namespace + ".svc" }

// exec runs a command of Goddard in a pod. The error contains the output.
func (r *release) exec(pod, line string) (string, error) {
	var out bytes.Buffer
	err := r.pod(pod).container.Load().run(r.t.Context(), strings.Fields("/goddard "+line), &out)
	if err != nil {
		return "", fmt.Errorf("goddard %s: %w: %s", line, err, &out)
	}
	return out.String(), nil
}

// goddard repeats a command in the pod mq-1 until it succeeds.
func (r *release) goddard(line string) (out string) {
	r.t.Helper()
	r.await(func() (err error) {
		out, err = r.exec("mq-1", line)
		return err
	})
	return out
}

// awaitReplicas waits until the placement has a number of broker groups, each with a master and two in-sync replicas.
func (r *release) awaitReplicas(groups int) {
	r.t.Helper()
	r.await(func() error {
		out, err := r.exec("mq-1", "cluster placement")
		if err == nil && (strings.Count(out, " master\n") != groups || strings.Count(out, " in sync\n") != 2*groups) {
			return fmt.Errorf("want %d groups with three replicas:\n%s", groups, out)
		}
		return err
	})
}

// awaitLog waits until the log of a pod contains a text.
func (r *release) awaitLog(p *pod, text string) {
	r.t.Helper()
	r.await(func() error { return logContains(p, text) })
}

func logContains(p *pod, text string) error {
	log, err := os.ReadFile(p.logPath)
	if err == nil && !bytes.Contains(log, []byte(text)) {
		return fmt.Errorf("the log of %s lacks %q", p.Metadata.Name, text)
	}
	return err
}

// evict asks for the eviction of a pod, as "kubectl drain" does.
func (r *release) evict(pod string) error {
	eviction := fields{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": fields{"name": pod}}
	return call(http.MethodPost, pathOf(r.namespace, "pods", pod)+"/eviction", eviction, nil)
}

// awaitBudget waits until the disruption budget allows a number of evictions.
func (r *release) awaitBudget(want int) {
	r.t.Helper()
	r.await(func() error {
		var budget struct {
			Status struct{ DisruptionsAllowed int }
		}
		err := get("/apis/policy/v1/namespaces/"+r.namespace+"/poddisruptionbudgets/mq", &budget)
		if err == nil && budget.Status.DisruptionsAllowed != want {
			return errors.New("the disruption budget does not follow the pods")
		}
		return err
	})
}

// createSecrets creates the Secrets of a production cluster, and gives the clients TLS and credentials.
func (r *release) createSecrets() {
	read := func(path string) string {
		content, err := os.ReadFile(path)
		r.must(err)
		return string(content)
	}
	domain := "." + r.namespace + ".svc"
	ca := testcert.Authority(r.t)
	cert := ca.Sign(r.t, &x509.Certificate{DNSNames: []string{"mq" + domain, "*.mq" + domain, "mq-clients" + domain}})
	for name, entries := range map[string]fields{
		"mq-tls":  {"ca.crt": read(ca.CertFile), "tls.crt": read(cert.CertFile), "tls.key": read(cert.KeyFile)},
		"mq-keys": {"cluster.key": randomKey(), "backup.key": randomKey(), "admin.key": adminKey},
		"mq-s3":   {"AWS_ACCESS_KEY_ID": "unused", "AWS_SECRET_ACCESS_KEY": "unused"},
	} {
		body := fields{"metadata": fields{"name": name}, "stringData": entries}
		r.must(call(http.MethodPost, "/api/v1/namespaces/"+r.namespace+"/secrets", body, nil))
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(read(ca.CertFile)))
	r.options = append(r.options,
		client.TLS(&tls.Config{RootCAs: authorities}),
		client.SignWith(client.Credentials{AccessKey: "admin", SecretKey: adminKey}))
}

func randomKey() string { return rand.Text() + rand.Text() }
