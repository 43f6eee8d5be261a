// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package containers

import (
	"strings"
	"testing"
)

// startAsInManual runs the manual's line for the container named goddard, and waits until the server is ready.
func startAsInManual(t *testing.T) {
	t.Helper()
	run(t, manualLine(t, "docker run"))
	await(t, manualLine(t, "docker exec"))
}

// stopCleanly stops a container, whose server must exit by itself.
func stopCleanly(t *testing.T, container string) {
	t.Helper()
	run(t, "docker stop "+container)
	expect(t, "docker inspect --format '{{.State.ExitCode}} {{.State.OOMKilled}}' "+container, "0 false")
}

func TestContainerOfTheManual(t *testing.T) {
	needEngine(t)
	needManualPorts(t)
	removeAtEnd(t, "docker logs goddard", "docker rm --force goddard && docker volume rm goddard")
	startAsInManual(t)

	process := "/proc/" + run(t, "docker inspect --format '{{.State.Pid}}' goddard")
	expect(t, "awk '/^(Uid|CapEff):/ {print $2}' "+process+"/status", "65532\n0000000000000000")
	expect(t, `awk '$2 == "/" {print substr($4, 1, 2)}' `+process+"/mounts", "ro")
	expectOnPage(t, "/metrics", "\ngoddard_memory_limit_bytes 1.073741824e+09\n")
	expectOnPage(t, "/login", "password")

	run(t, "goddard topic create orders --queues 1 && goddard produce orders first")
	repeated := map[string]bool{"second": sendWithGRPC(t, "127.0.0.1:9876", "orders", "second")}
	// Podman mounts a writable /tmp into a read-only container, but Docker does not.
	expect(t, "ls -A "+process+"/root/tmp", "")

	stopCleanly(t, "goddard")
	run(t, "docker start goddard")
	await(t, manualLine(t, "docker exec"))
	expectBodies(t, "goddard consume orders --output body", repeated, "first", "second")
}

func TestContainerIsCreatedAgainOnItsVolume(t *testing.T) {
	needEngine(t)
	needManualPorts(t)
	removeAtEnd(t, "docker logs goddard", "docker rm --force goddard && docker volume rm goddard")
	const hostName = "docker inspect --format '{{.Config.Hostname}}' goddard"
	const consumeOne = "goddard consume orders --group billing --from beginning --max 1 --output body"
	startAsInManual(t)
	run(t, "goddard topic create orders --queues 1 && goddard produce orders first && goddard produce orders second")
	expect(t, consumeOne, "first")
	listing := run(t, "goddard consume orders") // Each line begins with the name of the broker.
	oldName := run(t, hostName)

	stopCleanly(t, "goddard")
	run(t, "docker rm goddard")
	startAsInManual(t)
	if run(t, hostName) == oldName {
		t.Fatalf("the new container has the old host name %s", oldName)
	}
	expect(t, "goddard consume orders", listing)
	expect(t, consumeOne, "second")
	run(t, "goddard produce orders third")
	expect(t, consumeOne, "third")
}

func TestImageNeedsAChoice(t *testing.T) {
	needEngine(t)
	refusal := run(t, "podman run --rm "+image(t)+" 2>&1; echo exit code $?")
	if !strings.Contains(refusal, "GODDARD_AUTH=off") || !strings.HasSuffix(refusal, "exit code 1") {
		t.Errorf("a server without a choice about access control printed\n%s", refusal)
	}
}

func TestDirectoryOfTheHost(t *testing.T) {
	needEngine(t)
	run(t, "install -d -o 1234 -g 1234 own")
	options := ` --env GODDARD_AUTH=off --volume "$PWD/own:/data" ` + image(t)
	refusal := run(t, "podman run --rm"+options+" 2>&1; echo exit code $?")
	if !strings.Contains(refusal, "permission denied") || !strings.HasSuffix(refusal, "exit code 1") {
		t.Errorf("a server with the directory of another user printed\n%s", refusal)
	}

	removeAtEnd(t, "docker logs own", "docker rm --force own")
	run(t, "docker run --detach --name own --user 1234:1234"+options)
	await(t, "docker exec own /goddard health")
	run(t, "docker exec own /goddard produce orders first")
	expect(t, "stat --format %u own/store/commitlog", "1234")
}

func TestStartScriptsOfRocketMQ(t *testing.T) {
	needEngine(t)
	run(t, "docker network create scripts")
	removeAtEnd(t, "(docker logs namesrv; docker logs broker)", "docker rm --force namesrv broker")
	run(t, "docker run --detach --network scripts --name namesrv "+image(t)+" sh mqnamesrv")
	run(t, "docker run --detach --network scripts --name broker "+image(t)+" sh mqbroker -n namesrv:9876")
	await(t, "docker logs broker | grep 'boot success'")
	await(t, "docker exec namesrv /goddard topic create orders")
	run(t, "docker exec namesrv /goddard produce orders first")
	expect(t, "docker exec namesrv /goddard consume orders --output body", "first")
}
