// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests about mirrors, Goddard only. Their bodies are standard JSON.
const (
	// GetMirrorStatus returns a MirrorStatus, at the port of the name server or of any broker. A server that is no mirror has no groups in it.
	GetMirrorStatus int32 = 901600
	// LeadMirror, with a LeadMirrorHeader, makes a group of a mirror stop following and elect a master. Any server of the mirror serves it, at
	// the same ports. The response, a MirrorStatus, follows the election. The request can be repeated.
	LeadMirror int32 = 901601
	// FinishMirror, with a LeadMirrorHeader, is the first step of LeadMirror at each server. The response is a MirrorGroup.
	FinishMirror int32 = 901602
	// ReadForMirror, with a ReadForMirrorHeader, is what a mirror sends to the master of its source.
	ReadForMirror int32 = 901603
)

// Values of MirrorGroup.State.
const (
	MirrorConnecting = "connecting" // the source does not answer, see Reason. The mirror keeps trying
	MirrorCopying    = "copying"    // the first copy is not complete, or the copy cannot take over, see Reason
	MirrorFollowing  = "following"
	MirrorStopped    = "stopped" // until an operator acts, see Reason
	MirrorPromoted   = "promoted"
)

// MirrorForwarding is the phase in which a mirror serves clients, and forwards their writes to the source.
const MirrorForwarding = "forwarding"

// Values of LeadMirrorHeader.Phase in which no group stays.
const (
	MirrorUndoing   = "undoing"   // begins a MirrorUndo, for all groups. MirrorFollowing ends it
	MirrorForgotten = "forgotten" // stops the copy of a group that has left the source
)

// MirrorUndo is the last undo of a cut-over. An undo ends the fences of the source, so a cut-over that has begun before the end of the undo
// must not promote.
type MirrorUndo struct {
	ID      string `json:"id"` // random; "": there was none
	Running bool   `json:"running,omitempty"`
	Count   int64  `json:"count,omitempty"` // of all undos that have begun
}

// Token returns the fencing token of the running undo, or else of the cut-over that follows the undo. Later commands have higher tokens.
func (u MirrorUndo) Token() int64 {
	if u.Running {
		return 2 * u.Count
	}
	return 2*u.Count + 1
}

// Admits returns an error unless a cut-over may go on that has seen an ID at its beginning.
func (u MirrorUndo) Admits(seen string) error {
	switch {
	case u.Running:
		return Errorf(IllegalOperation, "the cut-over is being undone: wait for 'goddard mirror promote --undo', or repeat it if it was interrupted")
	case u.ID != seen:
		return Errorf(IllegalOperation, "'goddard mirror promote --undo' has undone this cut-over meanwhile")
	}
	return nil
}

// MirrorReadOnly begins the remark with which a mirror refuses a request.
const MirrorReadOnly = "this cluster is a mirror, and read-only"

// MirrorEpoch is the epoch of the part of a log that a mirror has copied.
const MirrorEpoch = 1

// MirrorDecision is what the controllers of a mirror have decided about a group.
type MirrorDecision struct {
	Phase       string `json:"phase"`                 // MirrorFollowing, MirrorForwarding or MirrorPromoted. The other fields belong to the last
	PromotionID string `json:"promotionId,omitempty"` // random
	Forced      bool   `json:"forced,omitempty"`
	First       string `json:"first,omitempty"` // id of the server whose broker becomes the first master
	End         int64  `json:"end,omitempty"`   // its log had reached this physical offset
}

// MirrorStatus is what one server of a mirror has copied. Each server reads the source by itself.
type MirrorStatus struct {
	Source  []string      `json:"source"`          // name servers of the source
	Server  string        `json:"server"`          // name server address of this server
	Servers []string      `json:"servers"`         // likewise, of all servers of the mirror
	Fault   string        `json:"fault,omitempty"` // why new groups, users or settings are not copied
	Groups  []MirrorGroup `json:"groups"`
	Undo    MirrorUndo    `json:"undo,omitzero"`
}

// MirrorGroup is the copy of one broker group at one server. Times are Unix milliseconds; 0: unknown.
type MirrorGroup struct {
	Name       string `json:"name"`
	Cluster    string `json:"cluster"`
	Addr       string `json:"addr"` // of the broker of the mirror
	State      string `json:"state"`
	Reason     string `json:"reason,omitempty"`
	SourceAddr string `json:"sourceAddr,omitempty"` // of the master that is read, or was last
	SourceKind string `json:"sourceKind,omitempty"` // MirrorOfGoddard, or a kind of Java broker
	LogEnd     int64  `json:"logEnd"`
	SourceEnd  int64  `json:"sourceEnd"` // when the source last answered
	LagBytes   int64  `json:"lagBytes"`  // of the log, and of tiered objects
	LagMillis  int64  `json:"lagMillis"` // the age of CompleteUntil, or how long a tiered object is missing. It grows while the source does not answer
	// CompleteUntil is the time up to which the mirror has all messages of the source.
	CompleteUntil int64 `json:"completeUntil"`
	// HasTables is true once topics, groups and offsets were copied, and the log has reached them.
	HasTables  bool `json:"hasTables"`
	Forwarding bool `json:"forwarding"` // see MirrorForwarding
	Forced     bool `json:"forced"`     // the promotion was
	Leads      bool `json:"leads"`      // this broker is the master of the promoted group
	// Lacks is what a promotion would lose besides the lag. The comparison with the source may be a minute old.
	Lacks []Lack `json:"lacks,omitempty"`
	// Conflict is set, with the remedy, while the group is promoted and the cluster that --mirror names stores messages of the group, too.
	Conflict string `json:"conflict,omitempty"`
}

// MirrorOfGoddard is the MirrorGroup.SourceKind of a Goddard broker.
const MirrorOfGoddard = "goddard"

// LeadMirrorHeader is the header of LeadMirror and FinishMirror.
type LeadMirrorHeader struct {
	Group string `header:"brokerName,required"`
	// Force leads with what the mirror has. Otherwise the source must be fenced, and the mirror first copies the rest of its log and its tables.
	Force   bool   `header:"force"`
	Phase   string `header:"phase,omitempty"` // see MirrorDecision; "": MirrorPromoted
	Undo    string `header:"undo,omitempty"`  // the MirrorUndo.ID that a cut-over has seen, or that of this undo
	Relayed bool   `header:"relayed"`         // by a server, to the leader of the controllers
}

// Values of ReadForMirrorHeader.Part.
const (
	MirrorRange    = "range"    // only the ReadForMirrorResponse
	MirrorLog      = "log"      // confirmed bytes of the log
	MirrorObject   = "object"   // bytes of an object in the tiered store
	MirrorMetadata = "metadata" // users, settings, quotas and the like, as a JSON array of entries
)

// ReadForMirrorHeader is the header of ReadForMirror.
type ReadForMirrorHeader struct {
	Part   string `header:"part,required"`
	Name   string `header:"name"` // of an object
	Offset int64  `header:"offset"`
	Size   int64  `header:"size"` // the response may have fewer bytes
	// Format is the highest data format that the mirror understands. It is sent with MirrorRange.
	Format int `header:"dataFormat,omitempty"`
}

// ReadForMirrorResponse describes the log of the source, by physical offsets.
type ReadForMirrorResponse struct {
	Begin        int64 `header:"begin"`
	Confirmed    int64 `header:"confirmed"`
	Written      int64 `header:"written"`
	StoredFormat int32 `header:"storedFormat"`
	// Compresses is true if the source has compressed log files, and so has finished the upgrade.
	Compresses bool `header:"compresses,omitempty"`
}
