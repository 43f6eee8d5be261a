// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package sso implements single sign-on for the web console and its API, with OpenID Connect.
//
// # Terms
//
//   - The provider is the OpenID Connect server that authenticates people, such as Keycloak.
//   - A person is somebody whom the provider has authenticated, or a program with a token of the provider. In
//     contrast, a local user is stored in Goddard.
//   - A flow is one attempt to log in, from the redirect to the provider until the callback.
//
// # Design
//
// Flows and sessions are stored in the browser, in cookies that are encrypted and authenticated with the session key.
// So every server with that key can serve every request, and people can log in while the controllers have no quorum.
// The only state on the servers is the time of each person's last logout, which is in the cluster's metadata.
//
// The session key is separate from the client secret, with which the console authenticates itself to the provider. If
// the two were the same, anybody who can read the secret at the provider could forge a session cookie for any name.
//
// Service.Run fetches the provider's addresses and keys in the background. Neither the start of a server nor a request
// of a local user waits for the provider.
//
// RocketMQ has no counterpart. docs/operate/single-sign-on.md describes the feature for operators.
package sso
