// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import "fmt"

// Fence makes Append refuse records with a reason, except for those of the counter exempt. A nil reason ends that. When Fence returns, all
// records that were not refused are below Accepted.
func (l *Log) Fence(reason error, exempt *Counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fence, l.unfenced = reason, exempt
}

// FenceLMQs makes Append refuse records for some LMQs. The names replace those of the last call with the same owner.
func (l *Log) FenceLMQs(owner string, names map[string]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fencedLMQs == nil {
		l.fencedLMQs = map[string]map[string]bool{}
	}
	if l.fencedLMQs[owner] = names; len(names) == 0 {
		delete(l.fencedLMQs, owner)
	}
}

func (l *Log) checkLMQFencesLocked(d *Draft) error {
	if len(l.fencedLMQs) == 0 {
		return nil
	}
	const refusal = "queue %s is being deleted: send again"
	for _, names := range l.fencedLMQs {
		if names[string(d.Record.Topic)] {
			return fmt.Errorf(refusal, string(d.Record.Topic))
		}
		if d.LMQs == nil {
			continue
		}
		for _, light := range *d.LMQs {
			if names[light.Name] {
				return fmt.Errorf(refusal, light.Name)
			}
		}
	}
	return nil
}
