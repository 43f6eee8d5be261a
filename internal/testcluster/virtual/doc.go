// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package virtual has machines, a network and an object store in memory, for tests in the virtual time of testing/synctest.
//
//	site := virtual.NewSite()
//	machine := site.NewMachine("127.77.0.1")
//	config.Env = machine.Start()               // of a node or a role
//	dial := site.Process("127.77.1.1").Dial    // of a client
//
// Faults:
//
//   - process: Machine.Kill, LosePower and ExhaustDescriptors
//   - disk: Delay, Fill, FailReads and FailWrites of Machine.Disk
//   - clock: Set of Machine.Wall
//   - network: Cut, Slow, SetName and SetLookupTime of the Site
//   - archive: ObjectStore.SetFailing
//
// The package imports no role, so the tests of each package above environ can use it.
package virtual
