// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// A simulated disk takes time, also while its caller holds a lock.
func init() { vsync.UseVirtualTime() }

// Site is what the machines of a test share. Create it inside the bubble of synctest.
type Site struct {
	*Network
	Objects *ObjectStore
}

// NewSite returns a site without machines.
func NewSite() *Site { return &Site{NewNetwork(), NewObjectStore()} }

// Env returns the environment of a process that has no simulated disk, such as a tool.
func (s *Site) Env(p *Process) environ.Env {
	return environ.Env{Network: p, Buckets: func(url string) archive.Bucket { return s.Objects.Bucket(url, p) }}
}

// Machine is a host with a disk, which runs one process at a time. Its methods must not be called concurrently.
type Machine struct {
	Host    string        // IP address; it may be changed while no process runs
	Disk    *faultfs.Disk // is replaced when a process ends
	Boot    *environ.Boot
	Wall    *environ.WallClock
	Process *Process // the last one that was started

	site    *Site
	powerOn func() // if set, connects the machine to the network again
}

// NewMachine returns a machine with an IP address and an empty disk.
func (s *Site) NewMachine(host string) *Machine {
	return &Machine{Host: host, Disk: faultfs.NewDisk(), Boot: environ.NewBoot(), Wall: new(environ.WallClock), site: s}
}

// Start returns the environment of a new process.
func (m *Machine) Start() environ.Env {
	if m.powerOn != nil {
		m.powerOn()
		m.powerOn = nil
	}
	m.Process = m.site.Process(m.Host)
	env := m.site.Env(m.Process)
	env.Disk, env.Boot, env.Wall = m.Disk, m.Boot, m.Wall
	return env
}

// Kill takes network and disk from the process, like SIGKILL. The caller ends its goroutines, which have no effect any more.
func (m *Machine) Kill() {
	if m.Process != nil {
		m.Process.Kill()
		m.Disk = m.Disk.AfterKill()
	}
}

// LosePower is like Kill, but the disk loses a part of what was not synced, which the seed chooses. Until the next Start, peers get
// no response, not even the end of a connection.
func (m *Machine) LosePower(seed uint64) {
	if m.powerOn == nil {
		m.powerOn = m.site.Cut(Around(m.Host))
	}
	if m.Process != nil {
		m.Process.Kill()
	}
	m.Disk, m.Boot = m.Disk.AfterPowerCut(seed), environ.NewBoot()
}

// ReplaceDisk gives an empty disk to a machine whose process has ended.
func (m *Machine) ReplaceDisk() { m.Disk, m.Boot = faultfs.NewDisk(), environ.NewBoot() }

// ExhaustDescriptors lets the process open no further file or connection, until restore is called. It must have an open file.
func (m *Machine) ExhaustDescriptors() (restore func()) {
	disk, process := m.Disk, m.Process
	disk.LimitOpenFiles(1)
	process.SetExhausted(true)
	return func() {
		disk.LimitOpenFiles(0)
		process.SetExhausted(false)
	}
}

// From returns the route of the packets that a host sends.
func From(host string) Route { return func(from, _ string) bool { return from == host } }

// Around returns the route of all packets from and to a host.
func Around(host string) Route {
	return func(from, to string) bool { return from == host || to == host }
}

// Between returns the route of the packets between two hosts, in both directions.
func Between(a, b string) Route {
	return func(from, to string) bool { return (from == a && to == b) || (from == b && to == a) }
}
