// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
)

const (
	apiServer = "https://127.0.0.1:6443"
	apiToken  = "token"
)

// apiClient accepts the certificate that the API server has generated for itself.
var apiClient = &http.Client{
	Timeout:   patience,
	Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true},
}

// fields is a JSON object in a request.
type fields = map[string]any

// call sends a request to the API server. body and result may be nil.
func call(method, path string, body, result any) error {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body)
	}
	req, err := http.NewRequest(method, apiServer+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+apiToken)
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	resp, err := apiClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, answer)
	case result != nil:
		return json.Unmarshal(answer, result)
	}
	return nil
}

func get(path string, result any) error { return call(http.MethodGet, path, nil, result) }

// list returns the items of a collection.
func list[T any](path string) ([]T, error) {
	var result struct{ Items []T }
	err := get(path, &result)
	return result.Items, err
}

// pathOf returns the path of an object of the core API.
func pathOf(namespace, kind, name string) string {
	return "/api/v1/namespaces/" + namespace + "/" + kind + "/" + name
}

// The following types have those fields of Kubernetes' objects that the tests use.

type object struct {
	Metadata struct {
		Name, Namespace, UID       string
		Labels                     map[string]string
		Generation                 int
		DeletionGracePeriodSeconds *int // It is set while the object is being deleted.
	}
}

type podObject struct {
	object
	Spec struct {
		NodeName        string
		RestartPolicy   string
		SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup int }
		Containers      []containerSpec
		Volumes         []volumeSpec
	}
	Status struct{ Conditions []condition }
}

type condition struct{ Type, Status string }

func (p *podObject) path() string { return pathOf(p.Metadata.Namespace, "pods", p.Metadata.Name) }

func (p *podObject) isDeleted() bool { return p.Metadata.DeletionGracePeriodSeconds != nil }

func (p *podObject) isReady() bool {
	return !p.isDeleted() && slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

type containerSpec struct {
	Name, Image string
	Args        []string
	Env         []envVar
	EnvFrom     []struct{ SecretRef struct{ Name string } }
	Ports       []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath string }
	SecurityContext                             struct{ ReadOnlyRootFilesystem bool }
	StartupProbe, ReadinessProbe, LivenessProbe *probeSpec
	Lifecycle                                   struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
}

type envVar struct {
	Name, Value string
	ValueFrom   *struct {
		FieldRef        struct{ FieldPath string }
		ConfigMapKeyRef *struct{ Name, Key string }
	}
}

type probeSpec struct {
	HTTPGet                                         struct{ Path, Port string }
	PeriodSeconds, TimeoutSeconds, FailureThreshold int
}

type volumeSpec struct {
	Name      string
	ConfigMap *struct{ Name string }
	Secret    *struct {
		SecretName  string
		DefaultMode uint32
	}
	HostPath              *struct{ Path string }
	PersistentVolumeClaim *struct{ ClaimName string }
}

type configMap struct{ Data map[string]string }

type secret struct{ Data map[string][]byte }
