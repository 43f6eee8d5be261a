// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import "testing"

func TestTimeline(t *testing.T) {
	b := openBrowser(t, startServer(t, nil))
	b.login()
	b.inEachLanguage("events", "/events?kind=server", "The server started with version", "服务器已启动")
}
