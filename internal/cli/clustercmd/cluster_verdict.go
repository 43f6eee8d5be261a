// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
)

// failingKinds has the findings for which 'cluster describe' fails. Scripts rely on its exit code, so the list must not grow.
var failingKinds = []findings.Kind{findings.NoMajority, findings.NoLeader, findings.NoMaster, findings.SendsRefused, findings.TopicRefused}

// clusterVerdict is what 'cluster describe' takes from the findings.
type clusterVerdict struct {
	list     []findings.Finding
	headline string // describes an outage that is not the error
	err      error
}

// judgeCluster returns the verdict about the brokers of a target. failed is the error of the requests for the facts.
func judgeCluster(facts findings.Facts, t admin.Target, failed error) clusterVerdict {
	v := clusterVerdict{list: findings.Judge(&facts)}
	own := findings.Of(v.list, failingKinds...) // These concern the brokers of the target.
	isWhole := false
	if s := facts.State; s != nil {
		isWhole = t.Broker == "" && cmp.Or(t.Cluster, s.Cluster) == s.Cluster
		facts.Outage = s.Outage()
		facts.Outage.AddRefusals(facts.Nodes)
		v.list = findings.Judge(&facts)
	}
	faults := findings.Of(v.list, failingKinds...)
	if i := slices.IndexFunc(v.list, findings.Finding.IsOutage); i >= 0 {
		concernsTarget := isWhole || failed != nil || len(own) > 0
		if concernsTarget && slices.ContainsFunc(faults, findings.Finding.IsOutage) {
			failed = nil // The outage is the cause of the failed requests.
		} else {
			v.headline = v.list[i].Cause + "\n\n"
			faults = own
		}
	}
	v.err = failed
	for _, f := range faults {
		v.err = errors.Join(v.err, errors.New(f.Cause))
	}
	return v
}

// lines returns a line with a label for each finding of a kind.
func (v *clusterVerdict) lines(label string, kind findings.Kind) (text string) {
	for _, f := range findings.Of(v.list, kind) {
		text += fmt.Sprintf("%-13s %s\n", label, f.Cause)
	}
	return text
}
