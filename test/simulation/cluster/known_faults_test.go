// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

// knownFaults lists the faults of the product that the simulation avoids or excuses. Remove an entry together with the fix.
var knownFaults = struct {
	fullMasterCleans bool // a master removes messages early although another replica has room
}{true}
