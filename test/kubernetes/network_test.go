// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// gateway is the address of the tests on the bridge that connects the pods. It is also the DNS server.
const gateway = "10.244.0.1"

// networks counts the networks of pods, so that no address is used twice.
var networks atomic.Int32

// ip runs commands of the program ip, in the network namespace of the calling thread.
func ip(commands ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

func createBridge() error {
	return ip(
		"link set dev lo up",
		// Without its own MAC address, a bridge takes that of a port, and changes it when that port is removed.
		"link add name pods address 02:00:00:00:00:01 type bridge",
		"address add "+gateway+"/16 dev pods",
		"link set dev pods up",
	)
}

// podNetwork is the network namespace of a pod.
type podNetwork struct {
	addr      string
	link      string // the name of the pod's port on the bridge
	namespace *os.File
}

func newPodNetwork() (*podNetwork, error) {
	number := networks.Add(1)
	n := &podNetwork{
		addr: netip.AddrFrom4([4]byte{10, 244, byte(1 + number/250), byte(1 + number%250)}).String(),
		link: fmt.Sprint("pod", number),
	}
	err := onOwnThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
		n.namespace, err = os.Open("/proc/thread-self/ns/net")
		return err
	})
	if err != nil {
		return nil, err
	}
	err = ip(
		fmt.Sprintf("link add name %s type veth peer name eth0 netns /proc/1/fd/%d", n.link, n.namespace.Fd()),
		"link set dev "+n.link+" master pods up",
	)
	if err != nil {
		return nil, err
	}
	return n, n.inside(func() error {
		return ip(
			"link set dev lo up",
			"address add "+n.addr+"/16 dev eth0",
			"link set dev eth0 up",
			"route add default via "+gateway,
		)
	})
}

// inside calls f in the pod's network. Processes that f starts stay in that network.
func (n *podNetwork) inside(f func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(n.namespace.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		return f()
	})
}

// remove disconnects the pod. Packets to its address get no answer afterwards.
func (n *podNetwork) remove() error {
	defer func() { _ = n.namespace.Close() }()
	return ip("link delete dev " + n.link)
}

// onOwnThread calls f on a thread that ends afterwards, so that no other goroutine inherits its namespaces.
func onOwnThread(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		result <- f()
	}()
	return <-result
}
