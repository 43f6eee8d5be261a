// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strconv"

// Versions with different behaviour (RocketMQ: MQVersion). The protocol carries the ordinal of the enum. Each release has
// an odd number, and its snapshot the even number before.
const (
	V3_0_7Snapshot int32 = 28  // since: clients handle 220 (reset offset) and 221 (consumer status)
	V3_0_11        int32 = 37  // since: the body of REGISTER_BROKER is a RegisterBrokerBody
	V3_1_8Snapshot int32 = 62  // since: clients handle 307 (running info) and 309 (consume directly)
	V3_4_9         int32 = 121 // since: maxReconsumeTimes of the request is used
	V4_9_4         int32 = 401 // since: routes are standard JSON
	V5_0_0         int32 = 413 // since: compressed registrations contain queue mappings
	V5_1_3         int32 = 439 // since: Java handles POP retries that name their original topic
	V5_3_1         int32 = 475 // after: clients handle GO_AWAY at shutdown
	V5_5_0         int32 = 513
	HigherVersion  int32 = 612 // newer than the table

	// CurrentVersion is the version that Goddard's servers and clients send.
	CurrentVersion = V5_5_0
)

// VersionName returns RocketMQ's name of a version, such as "V5_5_0". Unknown numbers are HIGHER_VERSION.
func VersionName(ordinal int32) string {
	if ordinal < 0 || ordinal > HigherVersion {
		ordinal = HigherVersion
	}
	return versionNames[ordinal]
}

var versionNames = listVersions()

// listVersions returns the names of the enum: an irregular start, then each release after its snapshot.
func listVersions() []string {
	names := make([]string, 0, HigherVersion+1)
	pair := func(name string) { names = append(names, name+"_SNAPSHOT", name) }

	names = append(names, "V3_0_0_SNAPSHOT", "V3_0_0_ALPHA1")
	for i := 1; i <= 5; i++ {
		names = append(names, "V3_0_0_BETA"+strconv.Itoa(i))
	}
	for i := 6; i <= 9; i++ {
		pair("V3_0_0_BETA" + strconv.Itoa(i))
	}
	names = append(names, "V3_0_0_FINAL")

	for i := 1; i <= 15; i++ {
		pair("V3_0_" + strconv.Itoa(i))
	}
	for major := 3; major <= 5; major++ {
		for minor := range 10 {
			if major == 3 && minor == 0 {
				continue
			}
			first := 0
			if major == 3 && minor >= 3 {
				first = 1 // there is no 3.3.0 to 3.9.0
			}
			for patch := first; patch <= 9; patch++ {
				pair("V" + strconv.Itoa(major) + "_" + strconv.Itoa(minor) + "_" + strconv.Itoa(patch))
			}
		}
	}
	return append(names, "HIGHER_VERSION")
}
