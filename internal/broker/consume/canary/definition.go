// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import "github.com/goddard-mq/goddard/internal/cluster/metadata"

// DefinesLane reports whether a consumer group in the cluster's metadata is a lane on any broker group. Settings that
// cannot be decoded define no lane, because no master applies them.
func DefinesLane(e metadata.Entry) bool {
	var d metadata.Group
	if e.Decode(&d) != nil {
		return false
	}
	isLane := func(settings []byte) bool {
		c, err := metadata.GroupConfig(e.Key, settings)
		return err == nil && c.LaneOf() != ""
	}
	for _, settings := range d.Except {
		if isLane(settings) {
			return true
		}
	}
	return isLane(d.Settings)
}
