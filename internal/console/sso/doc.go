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
// Sessions and unfinished logins (flows) are stored in the browser, in cookies. A secret that the servers share, the
// session key, encrypts and authenticates these cookies. So every server with that key can serve every request, and
// people can log in while the controllers have no quorum. The only state on the servers is the time of each person's
// last logout, which is in the cluster's metadata.
//
// RocketMQ has no counterpart to this package. docs/operate/single-sign-on.md describes single sign-on for operators.
package sso
