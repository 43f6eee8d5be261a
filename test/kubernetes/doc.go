// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package kubernetes tests the Helm chart with Kubernetes' own API server and controllers. Run it with make chart.
//
// The other components of a Kubernetes cluster are imitated by test code:
//
//   - kubelet_test.go assigns pods to nodes, and pod_test.go runs their containers, probes and preStop hooks.
//   - container_test.go gives each container the files of its image, its volumes and its user.
//   - network_test.go gives each pod a new IP address, and services_test.go replaces the cluster DNS and kube-proxy.
//
// Everything runs in new network, mount and process namespaces. So the fixed ports and addresses are not visible on the
// machine, and no process or mount outlives the tests. Creating these namespaces needs Linux and the user root.
package kubernetes
