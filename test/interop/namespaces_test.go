// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The same application runs in several namespaces of one server, each as a user who is confined to its namespace.
func TestJavaInNamespaces(t *testing.T) {
	grpcClient := grpcJava(t, "GrpcNamespaces") // before TestExamples installs the same client
	t.Parallel()
	flags := []string{"--auth"}
	for _, setting := range []string{
		"enableNamespaces=true",
		`initAuthenticationUser={"username":"root","password":"secret-of-root"}`,
		"transactionTimeOut=500", "transactionCheckInterval=500", "transactionCheckMax=1000",
		"messageDelayLevel=1s 1s 1s",
		"defaultMessageRequestMode=POP", // for the classic consumer that lets the broker assign its queues
	} {
		flags = append(flags, "--set", setting)
	}
	nameServer, grpc := rig.StartSingle(t, flags...)
	env := []string{"GODDARD_ACCESS_KEY=root", "GODDARD_SECRET_KEY=secret-of-root"}
	goddard := func(line string) {
		t.Helper()
		rig.GoddardWith(t, env, append(strings.Fields(line), "-n", nameServer)...)
	}
	for _, namespace := range []string{"pull", "pop", "both", "left", "right"} {
		for _, line := range []string{
			"mqadmin createUser -c DefaultCluster -u NS -p secret-of-NS",
			"user confine NS NS",
			"topic create orders -q 1 --namespace NS",
			"group create billing --namespace NS",
			"offset reset billing orders --to beginning --namespace NS",
		} {
			goddard(strings.ReplaceAll(line, "NS", namespace))
		}
	}

	classicClient := rig.JavaClient(t, "v5", nameServer)
	classicClient.Args[slices.Index(classicClient.Args, "interop.Main")] = "interop.Namespaces"
	classicClient.Args = slices.Insert(classicClient.Args, 1, "-Drocketmq.client.rebalance.waitInterval=2000")
	grpcClient.Args = append(grpcClient.Args, grpc)
	for name, cmd := range map[string]*exec.Cmd{"classic": classicClient, "gRPC": grpcClient} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, rig.Tail(out, 4000))
			}
		})
	}
}
