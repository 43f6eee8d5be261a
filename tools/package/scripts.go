// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/CycloneDX/cyclonedx-go"
)

// scriptsDir has a folder for each npm package that the console embeds.
const scriptsDir = "internal/console/web/third_party"

// embeddedScripts returns the npm packages in the program, which Go's build information lacks.
func embeddedScripts() ([]cyclonedx.Component, error) {
	entries, err := os.ReadDir(scriptsDir)
	if err != nil {
		return nil, err
	}
	var components []cyclonedx.Component
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		path := filepath.Join(scriptsDir, e.Name(), "package.json")
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var p struct{ Name, Version, License string }
		if err := json.Unmarshal(data, &p); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		purl := "pkg:npm/" + p.Name + "@" + p.Version
		components = append(components, cyclonedx.Component{
			Type:       cyclonedx.ComponentTypeLibrary,
			BOMRef:     purl,
			Name:       p.Name,
			Version:    p.Version,
			PackageURL: purl,
			Licenses:   &cyclonedx.Licenses{{License: &cyclonedx.License{ID: p.License}}},
		})
	}
	return components, nil
}
