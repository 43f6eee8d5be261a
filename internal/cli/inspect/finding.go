// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

// Severity is the severity of a finding.
type Severity string

// Severities.
const (
	Damaged Severity = "damage"  // messages or state are lost, or a broker does not start
	Derived Severity = "derived" // a queue or the index is wrong and can be rebuilt from the log
	Note    Severity = "note"    // the next start repairs it, or no action is needed
)

// Values of Finding.Part.
const (
	PartLog        = "commitlog"
	PartQueue      = "consumequeue"
	PartIndex      = "index"
	PartCheckpoint = "checkpoint"
	PartCompacted  = "compacted"
	PartSegments   = "segments"
	PartState      = "config"
)

// Finding is a fault with its position and remedy.
type Finding struct {
	Severity Severity `json:"severity"`
	Part     string   `json:"part"`
	File     string   `json:"file"`
	Offset   int64    `json:"offset"` // in the file, bytes
	What     string   `json:"what"`
	Remedy   string   `json:"remedy,omitempty"`
	Count    int64    `json:"count,omitempty"` // number of adjacent positions with the same fault, of which this is the first; 0 means 1

	Physical    *int64 `json:"physicalOffset,omitempty"` // in the commit log
	Topic       string `json:"topic,omitempty"`
	Queue       *int32 `json:"queue,omitempty"`
	QueueOffset *int64 `json:"queueOffset,omitempty"`
}

// Report is the result of Verify.
type Report struct {
	Store    string `json:"store"`
	Clean    bool   `json:"clean"`    // the last broker was shut down cleanly
	ByJava   bool   `json:"byJava"`   // the checkpoint has no valid mark, so a Java broker was the last
	LogBegin int64  `json:"logBegin"` // physical offsets
	LogEnd   int64  `json:"logEnd"`
	LogFiles int    `json:"logFiles"`

	Messages   int64 `json:"messages"`   // records in the log
	Queued     int64 `json:"queued"`     // messages with a correct unit in their queue
	Extended   int64 `json:"extended"`   // units with an entry in consumequeue_ext
	Unqueued   int64 `json:"unqueued"`   // messages without a queue: prepared and rolled back ones
	Deleted    int64 `json:"deleted"`    // messages of deleted queues
	Queues     int   `json:"queues"`     // queues with a directory
	Units      int64 `json:"units"`      // units in these queues
	IndexFiles int   `json:"indexFiles"` // files of the key index
	Entries    int64 `json:"entries"`    // entries in these files
	Matched    int64 `json:"matched"`    // entries that match their message; those of deleted messages cannot be verified

	Segments        int   `json:"segments,omitempty"`        // files with wanted messages that have outlived the log
	SegmentMessages int64 `json:"segmentMessages,omitempty"` // intact records in these files

	Findings   []Finding `json:"-"`
	Left       int64     `json:"left,omitempty"` // number of findings that exceed Options.MaxFindings
	Counts     Counts    `json:"counts"`
	NotChecked []string  `json:"notChecked,omitempty"` // parts of the store that Verify does not support

	// CutAt is the physical offset at which the next start would truncate the log although valid records follow; -1: none.
	CutAt int64 `json:"cutAt"`

	rebuild rebuildNeeds
}

// Counts holds the number of findings by severity.
type Counts struct {
	Damaged int64 `json:"damage"`
	Derived int64 `json:"derived"`
	Notes   int64 `json:"notes"`
}

// Wrong returns the number of findings that are not notes.
func (c Counts) Wrong() int64 { return c.Damaged + c.Derived }

// rebuildNeeds contains the results of verify that Rebuild needs.
type rebuildNeeds struct {
	queues     []queueNeed // existing and missing queues
	any        bool        // a queue has derived faults
	index      bool        // the index has derived faults
	logFile    int64       // size of a log file, bytes; 0: unknown, like the following sizes
	logFiles   int         // number of log files
	queueFile  int64
	extFile    int64
	batchFile  int64
	lmq        bool             // there are LMQs
	batch      map[string]bool  // topics with batch queues
	since      map[string]int64 // end of the log at the creation of each topic, physical offset
	slots      int32            // number of slots in an index file
	entries    int32            // number of entries in an index file
	mark       bool             // the checkpoint has a valid mark
	topics     map[string]bool
	topicFault error // why topics is nil
}

// queueNeed is a queue that Rebuild can create again.
type queueNeed struct {
	*Queue
	broken  bool // it has derived faults
	records bool // the log has messages of the queue
}

// add adds a finding to the report.
func (v *verifier) add(f Finding) {
	switch f.Severity {
	case Damaged:
		v.r.Counts.Damaged++
	case Derived:
		v.r.Counts.Derived++
	default:
		v.r.Counts.Notes++
	}
	if len(v.r.Findings) >= v.o.MaxFindings {
		v.r.Left++
		return
	}
	v.r.Findings = append(v.r.Findings, f)
}
