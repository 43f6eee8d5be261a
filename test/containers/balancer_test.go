// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package containers

import "testing"

// buildBalancer builds an image from this machine's HAProxy and its libraries, under the name that a Compose file expects.
// The user, the stop signal and the path of the settings are those of HAProxy's official image.
func buildBalancer(t *testing.T, compose string) {
	t.Helper()
	name := run(t, compose+" config --images | grep '^haproxy:'")
	run(t, `set -e
		program=$(command -v haproxy)
		cd "$(mktemp -d balancer.XXXXXX)"
		chmod 755 .
		cp --parents --dereference $(ldd "$program" | grep -o '/[^ ]*') .
		cp "$program" haproxy
		libraries=$(ldd "$program" | grep -o '/[^ ]*' | xargs dirname | sort -u | paste -sd:)
		tar -c . | podman import --change 'USER 99:99' --change 'STOPSIGNAL SIGUSR1' --change "ENV LD_LIBRARY_PATH=$libraries" \
			--change 'CMD ["/haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]' - docker.io/library/`+name)
}
