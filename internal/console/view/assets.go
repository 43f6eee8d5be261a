// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package view

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"sync"

	"github.com/goddard-mq/goddard/internal/console/web"
)

// assetHash is in the paths of style sheet and scripts, so that browsers can keep them and still get new versions.
var assetHash = sync.OnceValue(func() string {
	sum := sha256.New()
	_ = fs.WalkDir(web.Files, ".", func(name string, _ fs.DirEntry, _ error) error {
		data, _ := web.Files.ReadFile(name) // A directory has no data.
		_, _ = sum.Write(data)
		return nil
	})
	return hex.EncodeToString(sum.Sum(nil))[:12]
})

func AssetPath(name string) string { return "/assets/" + assetHash() + "/" + name }

func ServeAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	data, err := web.Files.ReadFile(name)
	if err != nil || path.Ext(name) == ".html" {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	_, _ = w.Write(data)
}
