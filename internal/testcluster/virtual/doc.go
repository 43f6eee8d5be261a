// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package virtual simulates machines, a network and an object store in memory, for tests that run in the virtual
// time of testing/synctest.
//
// This example creates a simulated machine for a server to run on, and a dial function through which a client reaches
// the simulated network:
//
//	site := virtual.NewSite()
//	machine := site.NewMachine("127.77.0.1")
//	config.Env = machine.Start()
//	dial := site.Process("127.77.1.1").Dial
//
// A test can inject faults into these parts:
//   - A process, with Machine.Kill, Machine.LosePower and Machine.ExhaustDescriptors.
//   - A disk, with the methods Delay, Fill, FailReads and FailWrites of Machine.Disk.
//   - A clock, with the method Set of Machine.Wall.
//   - The network, with the methods Cut, Flap, Slow, SetName and SetLookupTime of the Site. A slow Link can lose packets.
//   - The object store, with ObjectStore.SetFailing.
//
// This package imports only low-level packages such as environ. So the tests of the broker, the name server and all
// other higher layers can import it without causing an import cycle.
package virtual
