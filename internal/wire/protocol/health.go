// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// HealthReport is a part of BROKER_HEARTBEAT (904) to controllers: what a broker has measured on its machine. Package cluster/health
// compares the reports. Times are in ms, and 0 if they are unknown. A floor is the lowest value of the last seconds. Goddard.
type HealthReport struct {
	Measured bool `header:"measured,omitempty"` // false: the broker is of a release that measures nothing

	SyncMillis      int64 `header:"syncMillis,omitempty"` // to write and sync a group of messages
	SyncFloorMillis int64 `header:"syncFloorMillis,omitempty"`
	HungMillis      int64 `header:"hungMillis,omitempty"`  // age of a disk operation that should have returned
	FailedReads     int64 `header:"failedReads,omitempty"` // in the last second
	Unwritable      bool  `header:"unwritable,omitempty"`  // the store refuses messages
	NoDescriptors   bool  `header:"noDescriptors,omitempty"`

	// DiskPercent is how full the disk is. Above DiskLimitPercent, messages are removed early or refused.
	DiskPercent      int64 `header:"diskPercent,omitempty"`
	DiskLimitPercent int64 `header:"diskLimitPercent,omitempty"`
	// WantedBegin is the physical offset at which the broker's log should begin to free disk space. It is 0 if the disk
	// has room, or if removing log files would not help.
	WantedBegin int64 `header:"wantedBegin,omitempty"`
	// CannotFree is set if the disk is above its limit, and removing files frees no space on it.
	CannotFree bool `header:"cannotFree,omitempty"`

	ClockOffsetMillis int64 `header:"clockOffsetMillis,omitempty"` // ahead of most other servers; 0 while the clocks agree

	RoundTripMillis      int64 `header:"roundTripMillis,omitempty"` // of heartbeats, the median of all controllers
	RoundTripFloorMillis int64 `header:"roundTripFloorMillis,omitempty"`

	// CPUWaitMillis is how long the process has recently waited for a processor on average, when it was ready to run.
	// CPUWaitPeakMillis is the longest of those waits.
	CPUWaitMillis     int64 `header:"cpuWaitMillis,omitempty"`
	CPUWaitPeakMillis int64 `header:"cpuWaitPeakMillis,omitempty"`

	// Of a master: the time from writing a message until the fastest follower has it, and the same for the slowest follower.
	LagMillis             int64 `header:"lagMillis,omitempty"`
	LagFloorMillis        int64 `header:"lagFloorMillis,omitempty"`
	SlowestFollower       int64 `header:"slowestFollower,omitempty"` // its broker id; 0: there are fewer than two followers
	SlowestLagFloorMillis int64 `header:"slowestLagFloorMillis,omitempty"`
	// Stalls describes the long waits of a master for each follower in the last minute, separated by commas. An element is
	// ID:COUNT:MILLIS:AGE, with the duration of all waits together, and the seconds since the last one.
	Stalls string `header:"stalls,omitempty"`

	Incomplete bool  `header:"incomplete,omitempty"` // it has a Lack. That is no fault of its server, but other brokers are better masters
	MinCopies  int64 `header:"minCopies,omitempty"`  // size of the in-sync set that the settings of the broker require
	// MoveAfterMillis is how long the broker's server may be impaired before its replicas are moved. 0 means never.
	MoveAfterMillis int64 `header:"moveAfterMillis,omitempty"`
}

// HealthAdvice is a part of the response to BROKER_HEARTBEAT (904): what the verdict of health means for the group. Goddard.
type HealthAdvice struct {
	Judged bool `header:"judged,omitempty"` // false: the controller is not the leader, or of a release without verdicts
	// Urgent is set with HandOver if the master should resign although its followers lack messages that are not acknowledged.
	Urgent bool `header:"urgent,omitempty"`
	// Avoid has the ids of the brokers that would slow the in-sync set, separated by commas.
	Avoid string `header:"avoid,omitempty"`
	// RoomElsewhere is set if a follower with free disk space would take over if the disk of the master became too full.
	RoomElsewhere bool `header:"roomElsewhere,omitempty"`
	// FollowersFull is set if full disks leave the master with fewer followers than its messages need.
	FollowersFull bool `header:"followersFull,omitempty"`
	// NeededBegin is the physical offset below which the master should remove its log, so that enough of these followers
	// get room. It is 0 if that is not needed, or would not help.
	NeededBegin int64 `header:"neededBegin,omitempty"`
	Succession
}

// Impairment is a server in a ClusterState that works, but much worse than the others.
type Impairment struct {
	Server    string   `json:"server"`    // ServerState.Addr, or the address of a broker whose process has no controller
	Brokers   []string `json:"brokers"`   // addresses of its brokers
	Cause     string   `json:"cause"`     // see health.Cause
	Value     int64    `json:"value"`     // as measured last, in the unit of the cause
	Probation bool     `json:"probation"` // the cause is no longer measured

	// Peers lists the servers at the other end of the links that stall again and again, if that is the symptom.
	Peers []string `json:"peers,omitempty"`
}
