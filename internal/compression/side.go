// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

// Mode is a value of the setting replicationCompression. The zero value acts as Off.
type Mode string

// Values of Mode.
const (
	Auto Mode = "auto"
	On   Mode = "on"
	Off  Mode = "off"
)

// Side describes one end of a connection between two servers. The zero value is a peer that knows no compression.
type Side struct {
	Mode Mode
	Rack string // is "" if the server was given none
}

// Willing reports whether the server compresses with any peer.
func (s Side) Willing() bool { return s.Mode == On || s.Mode == Auto }

// Toward reports whether the traffic with a peer is compressed. Both sides get the same result: Off on either side wins,
// then On. With Auto on both sides, the servers need different racks.
func (s Side) Toward(peer Side) bool {
	if !s.Willing() || !peer.Willing() {
		return false
	}
	return s.Mode == On || peer.Mode == On || (s.Rack != "" && peer.Rack != "" && s.Rack != peer.Rack)
}
