// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

// BecomeOwner does nothing: no server runs on Windows.
func BecomeOwner(string) error { return nil }

// GiveToOwner does nothing: new files inherit the rights of their directory.
func GiveToOwner(string) error { return nil }
