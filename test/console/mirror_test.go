// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import "testing"

func TestMirrorOverview(t *testing.T) {
	source := startServer(t, nil)
	b := openBrowser(t, startServer(t, nil, "--mirror", source.nameServer))
	b.login()
	b.inEachLanguage("mirror", "/", "following", "跟随中")
	b.find("#mirror", source.nameServer)
}
