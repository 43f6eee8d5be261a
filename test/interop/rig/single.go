// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import "testing"

// StartSingle starts goddard server, and stops it when the test ends. It returns the addresses of the name server and of gRPC.
func StartSingle(t *testing.T, flags ...string) (nameServer, grpc string) {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	nameServer, grpc = FreeAddr(t), FreeAddr(t)
	startAll(t, []*process{{args: append([]string{bin, "server", "--data", t.TempDir(), "--nameserver-listen", nameServer,
		"--broker-listen", freeBrokerAddr(t, 1), "--http-listen", "127.0.0.1:0", "--grpc-listen", grpc}, flags...)}})
	if err := registered(nameServer); err != nil {
		t.Fatal(err)
	}
	return nameServer, grpc
}
