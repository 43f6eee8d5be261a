// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package doctor checks whether a server with a given configuration can start on this machine, and what could go wrong
// later. Each check adds findings, which describe a problem and its remedy. The command 'goddard doctor' prints them.
package doctor
