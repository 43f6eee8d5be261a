// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// These are the values of Report.Verdict.
const (
	Passed       = "passed"
	Failed       = "failed"
	Inconclusive = "inconclusive"
)

// Report is the result of a run.
type Report struct {
	Verdict   string       `json:"verdict"`
	Started   time.Time    `json:"started"`
	Seconds   float64      `json:"seconds"` // is how long messages were sent
	Kinds     []KindReport `json:"kinds"`
	Remaining []string     `json:"remaining,omitempty"` // names the topics and groups that were not deleted
}

// KindReport is the result for one kind of message.
type KindReport struct {
	Kind         string `json:"kind"`
	Acknowledged int64  `json:"acknowledged"`
	Failed       int64  `json:"failed"`     // counts sends that were refused or have an unknown outcome
	RolledBack   int64  `json:"rolledBack"` // counts transactions that were rolled back on purpose
	Delivered    int64  `json:"delivered"`  // counts first deliveries, also those of failed sends
	Lost         int64  `json:"lost"`
	Missing      int64  `json:"missing"` // counts acknowledged messages that may still arrive
	Repeated     int64  `json:"repeated"`
	Reordered    int64  `json:"reordered"`
	Early        int64  `json:"early"`
	Unexpected   int64  `json:"unexpected"` // counts damaged and uncommitted messages that arrived

	MaxEarlySeconds float64 `json:"maxEarlySeconds"`
	SendPause       Pause   `json:"sendPause"`
	DeliveryPause   Pause   `json:"deliveryPause"`

	Examples    []string `json:"examples,omitempty"`    // describes the first faults
	LastFailure string   `json:"lastFailure,omitempty"` // is the error of the last failed send
	Problem     string   `json:"problem,omitempty"`     // is the reason why losses could not be counted
}

// Pause is the longest time without progress in one queue.
type Pause struct {
	Seconds float64   `json:"seconds"`
	Queue   string    `json:"queue,omitempty"`
	Began   time.Time `json:"began,omitzero"`
}

// extend records a pause that has lasted until now, and returns its length. The zero time means no pause.
func (p *Pause) extend(queue string, began time.Time) time.Duration {
	if began.IsZero() {
		return 0
	}
	length := time.Since(began)
	if length.Seconds() > p.Seconds {
		*p = Pause{length.Seconds(), queue, began}
	}
	return length
}

// end records that a message has ended a pause, and begins the next pause. A probe ends the last pause of its stream.
func (p *Pause) end(queue string, began *time.Time, by purpose) {
	p.extend(queue, *began)
	if by == probe {
		*began = time.Time{}
	} else if !began.IsZero() {
		*began = time.Now()
	}
}

func (k *KindReport) example(format string, args ...any) {
	if len(k.Examples) < maxExamples {
		k.Examples = append(k.Examples, fmt.Sprintf(format, args...))
	}
}

func (k *KindReport) lose(queue string, lost numbers, how string) {
	k.Lost += lost.count()
	for _, s := range lost {
		k.example("%s: numbers %d to %d %s", queue, s.first, s.last, how)
	}
}

// add adds the values that the progress and the verdict need.
func (k *KindReport) add(other *KindReport) {
	k.Acknowledged += other.Acknowledged
	k.Failed += other.Failed
	k.Lost += other.Lost
	k.Missing += other.Missing
	k.Repeated += other.Repeated
	k.Reordered += other.Reordered
	k.Early += other.Early
	k.Unexpected += other.Unexpected
	k.MaxEarlySeconds = max(k.MaxEarlySeconds, other.MaxEarlySeconds)
	k.Problem = cmp.Or(k.Problem, other.Problem)
}

// conclude sets the verdict, and returns the reason if the run has not passed.
func (r *Report) conclude(earlyTolerance time.Duration) error {
	var sum KindReport
	for i := range r.Kinds {
		k := &r.Kinds[i]
		if k.Acknowledged == 0 {
			k.Problem = cmp.Or(k.Problem, "no send was acknowledged")
		}
		sum.add(k)
	}
	r.Verdict = Failed
	switch {
	case sum.Lost+sum.Reordered+sum.Unexpected > 0:
		return fmt.Errorf("the check has failed: %d lost, %d reordered and %d unexpected messages",
			sum.Lost, sum.Reordered, sum.Unexpected)
	case sum.MaxEarlySeconds > earlyTolerance.Seconds():
		return fmt.Errorf("a timed message arrived %.3f s early: compare the servers' clocks", sum.MaxEarlySeconds)
	case sum.Problem != "":
		r.Verdict = Inconclusive
		return errors.New("it is unknown whether messages were lost: " + sum.Problem)
	}
	r.Verdict = Passed
	return nil
}

// WriteText writes the report for people.
func (r *Report) WriteText(w io.Writer) error {
	var text bytes.Buffer
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table,
		"KIND\tACKNOWLEDGED\tFAILED\tLOST\tREPEATED\tREORDERED\tEARLY\tUNEXPECTED\tSEND PAUSE\tDELIVERY PAUSE")
	for _, k := range r.Kinds {
		lost := fmt.Sprint(k.Lost)
		if k.Problem != "" {
			lost = "?"
		}
		_, _ = fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%d\t%d\t%d\t%d\t%.1f s\t%.1f s\n", k.Kind, k.Acknowledged, k.Failed,
			lost, k.Repeated, k.Reordered, k.Early, k.Unexpected, k.SendPause.Seconds, k.DeliveryPause.Seconds)
	}
	_ = table.Flush()
	for _, k := range r.Kinds {
		k.writeDetails(&text)
	}
	for _, name := range r.Remaining {
		fmt.Fprintf(&text, "Not deleted: topic and group %s\n", name)
	}
	fmt.Fprintf(&text, "Result: %s\n", r.Verdict)
	_, err := text.WriteTo(w)
	return err
}

func (k *KindReport) writeDetails(text *bytes.Buffer) {
	for _, example := range k.Examples {
		fmt.Fprintf(text, "%s: %s\n", k.Kind, example)
	}
	if k.Early > 0 {
		fmt.Fprintf(text, "%s: messages arrived up to %.3f s early\n", k.Kind, k.MaxEarlySeconds)
	}
	if k.Failed > 0 {
		fmt.Fprintf(text, "%s: last failed send: %s\n", k.Kind, k.LastFailure)
	}
	if k.Problem != "" {
		fmt.Fprintf(text, "%s: not checked to the end, with %d not delivered: %s\n", k.Kind, k.Missing, k.Problem)
	}
}
