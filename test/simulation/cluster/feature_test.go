// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/node"
)

// feature is a kind of traffic, an operation or a fault. All fields but name and share are optional.
type feature struct {
	name  string
	share float64 // of the seeds that turn it on, at most
	fits  func(shape) bool
	needs []string // features that are turned on with this one
	only  []string // if set, all features but these and the needed ones are turned off
	never []string // features that are turned off with this one
	// anywhere is set if no list in the field only turns this feature off.
	anywhere bool
	// usesFranz is set if the feature has clients of franz-go, which need the build tag synctests.
	usesFranz bool

	settings  map[string]string           // of all brokers, as in a configuration file
	configure func(*server, *node.Config) // before each start of a process

	// prepare writes to the disks of the servers, before the cluster starts.
	prepare func(*world)
	// start creates topics and groups, and starts clients. The cluster is healthy.
	start func(*world, *rand.Rand)
	// operation is one task of the operator. Operations run one after the other, during faults.
	operation func(*world, *rand.Rand)
	// fault breaks something, and repairs it before it returns. Faults run one after the other.
	fault func(*world, *rand.Rand)
	// outside is set if the fault touches neither the servers nor the clients of the cluster. It explains nothing to the model then.
	outside bool
	// disaster runs once, after all operations and faults, while there is still traffic.
	disaster func(*world, *rand.Rand)
	// check runs at the end, when producers have stopped and all messages are consumed.
	check func(*world)
}

var features = map[string]*feature{}

// register adds features to the simulation. Call it as var _ = register(...).
func register(list ...feature) bool {
	for _, f := range list {
		features[f.name] = &f
	}
	return true
}

// shape is the layout of a cluster at its start.
type shape struct {
	name            string
	servers, groups int
	replicas        int // --replicas; 0: every server has every group
	racks           int // The servers take turns in so many racks. With 0, they have no --rack.
}

var shapes = []shape{
	{name: "single", servers: 1, groups: 1},
	{name: "one-group", servers: 3, groups: 1},
	{name: "three-groups", servers: 3, groups: 3},
	{name: "one-replica", servers: 3, groups: 3, replicas: 1},
	{name: "two-replicas", servers: 3, groups: 2, replicas: 2},
	{name: "three-replicas", servers: 3, groups: 1, replicas: 3},
	{name: "three-racks", servers: 6, groups: 6, replicas: 3, racks: 3},
}

// racksShare is the share of the random seeds that choose a shape with racks.
const racksShare = 0.15

func clustered(s shape) bool  { return s.servers > 1 }
func placed(s shape) bool     { return s.replicas > 0 }
func replicated(s shape) bool { return s.servers > 1 && s.replicas != 1 }
func racked(s shape) bool     { return s.racks > 0 }

// plan is what a seed has chosen.
type plan struct {
	seed     uint64
	shape    shape
	features []*feature // sorted by name
}

// random returns the random numbers for one purpose. A new feature thus does not change which others a seed turns on.
func (p *plan) random(purpose string) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, p.seed, purpose))))
}

func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

// upTo returns a random time below a limit.
func upTo(rng *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(limit))).Truncate(time.Millisecond)
}

func (p *plan) has(name string) bool { return slices.Contains(p.features, features[name]) }

func (p *plan) String() string {
	text := p.shape.name
	for _, f := range p.features {
		text += "," + f.name
	}
	return text
}

// newPlan chooses a shape and features. Those named in with are forced. If exact is set, there are no other features.
func newPlan(seed uint64, with, without []string, exact bool) (*plan, error) {
	p, names := &plan{seed: seed}, slices.Sorted(maps.Keys(features))
	possible := slices.DeleteFunc(slices.Clone(shapes), func(s shape) bool {
		return slices.Contains(without, s.name) || slices.ContainsFunc(with, func(name string) bool { return name != s.name && !features[name].runsOn(s) })
	})
	if len(possible) == 0 {
		return nil, fmt.Errorf("no cluster has all of %v. The shapes are %v, and the features %v", with, shapes, names)
	}
	p.shape = p.chooseShape(possible, exact)
	for _, name := range with {
		p.add(features[name])
	}
	// Features that exclude others are tried first. Otherwise they would hardly ever be chosen.
	slices.SortStableFunc(names, func(a, b string) int { return len(features[b].only) - len(features[a].only) })
	density := 0.3 + 0.7*p.random("density").Float64() // with few features, each gets more turns
	for _, name := range names {
		f := features[name]
		conflicts := slices.ContainsFunc(p.features, func(g *feature) bool {
			return f.excludes(g) || g.excludes(f)
		})
		if !exact && !conflicts && !f.lacksTag() && f.runsOn(p.shape) && !slices.Contains(without, name) && p.random(name).Float64() < density*f.share {
			p.add(f)
		}
	}
	slices.SortFunc(p.features, func(a, b *feature) int { return cmp.Compare(a.name, b.name) })
	return p, nil
}

// chooseShape returns one of the possible shapes. Those with racks take no part in the draw among the others, and an
// exact plan gets them only if nothing else is possible. So they have no effect on the shape of a fixed run.
func (p *plan) chooseShape(possible []shape, exact bool) shape {
	wantsRacks := !exact && p.random("racks").Float64() < racksShare
	wanted := slices.DeleteFunc(slices.Clone(possible), func(s shape) bool { return racked(s) != wantsRacks })
	if len(wanted) == 0 {
		wanted = possible
	}
	return pick(p.random("shape"), wanted)
}

func (p *plan) add(f *feature) {
	if f != nil && !p.has(f.name) {
		p.features = append(p.features, f)
		for _, name := range f.needs {
			p.add(features[name])
		}
	}
}

func (f *feature) runsOn(s shape) bool {
	if f == nil || (racked(s) && !slices.Contains(withRacks, f.name)) {
		return false
	}
	return f.fits == nil || f.fits(s)
}

// lacksTag reports whether the feature would stop the clock, because the tests were built without the tag synctests.
func (f *feature) lacksTag() bool { return f.usesFranz && !hasVirtualLocks }

func (f *feature) excludes(other *feature) bool {
	if slices.Contains(f.never, other.name) {
		return true
	}
	return f.only != nil && !other.anywhere && !slices.Contains(f.only, other.name) && !slices.Contains(f.needs, other.name)
}
