// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package display

import "html/template"

// icons are drawings of lines in a square of 24.
var icons = map[string]string{
	"overview":     `<path d="M3 13h4l3-8 4 14 3-6h4"/>`,
	"topics":       `<path d="M4 6h16M4 12h16M4 18h10"/>`,
	"groups":       `<circle cx="9" cy="8" r="3.5"/><path d="M2.5 20c.5-4 3-6 6.5-6s6 2 6.5 6M16 4.8a3.5 3.5 0 0 1 0 6.4M18.5 14.6c1.7.9 2.7 2.7 3 5.4"/>`,
	"messages":     `<rect x="3" y="5" width="18" height="14" rx="2"/><path d="m3.5 7 8.5 6 8.5-6"/>`,
	"dead":         `<path d="M12 3 2.5 20h19zM12 10v4M12 17v.1"/>`,
	"timers":       `<circle cx="12" cy="12" r="9"/><path d="M12 7v5l3.5 2"/>`,
	"transactions": `<path d="M4 8h15l-4-4M20 16H5l4 4"/>`,
	"brokers":      `<rect x="3" y="4" width="18" height="7" rx="2"/><rect x="3" y="13" width="18" height="7" rx="2"/><path d="M7 7.5h.1M7 16.5h.1"/>`,
	"events":       `<circle cx="6" cy="6" r="2.5"/><circle cx="6" cy="18" r="2.5"/><path d="M6 8.5v7M12 6h9M12 18h9"/>`,
	"backups":      `<path d="M3.5 4.5h17v4h-17zM5 8.5v11h14v-11M10 12.5h4"/>`,
	"servers":      `<circle cx="12" cy="5.5" r="2.5"/><circle cx="5" cy="18" r="2.5"/><circle cx="19" cy="18" r="2.5"/><path d="m10.8 7.7-4.6 8.1M13.2 7.7l4.6 8.1M7.5 18h9"/>`,
	"producers":    `<path d="M5 19 19 5M9 5h10v10"/>`,
	"users":        `<circle cx="12" cy="8" r="4"/><path d="M4 21c.6-4.5 3.5-7 8-7s7.4 2.5 8 7"/>`,
	"key":          `<circle cx="8" cy="16" r="4"/><path d="M11 13l9-9M17 7l3 3"/>`,
	"namespaces":   `<path d="M4 5h16v14H4zM12 5v14M4 12h8"/>`,
	"quotas":       `<path d="M5 19a9 9 0 1 1 14 0M12 14l4-5"/>`,
	"audit":        `<path d="M6 3h9l4 4v14H6zM9 12h7M9 16h7M9 8h3"/>`,
	"reference":    `<path d="m8 7-5 5 5 5M16 7l5 5-5 5M14 4l-4 16"/>`,
	"search":       `<circle cx="11" cy="11" r="7"/><path d="m16.5 16.5 4.5 4.5"/>`,
	"zoom-out":     `<circle cx="11" cy="11" r="7"/><path d="m16.5 16.5 4.5 4.5M8 11h6"/>`,
	"menu":         `<path d="M4 6h16M4 12h16M4 18h16"/>`,
	"theme":        `<path d="M20 14.5A8.5 8.5 0 0 1 9.5 4 8.5 8.5 0 1 0 20 14.5z"/>`,
	"copy":         `<rect x="9" y="9" width="11" height="11" rx="2"/><path d="M15 5V4H4v11h1"/>`,
	"good":         `<circle cx="12" cy="12" r="9"/><path d="m8 12.5 2.7 2.7L16 9.5"/>`,
	"download":     `<path d="M12 4v11M7 10.5l5 5 5-5M4 20h16"/>`,
	"send":         `<path d="M21 3 10 14M21 3l-7 18-4-7-7-4z"/>`,
	"language":     `<circle cx="12" cy="12" r="9"/><path d="M3 12h18M12 3c3.5 4 3.5 14 0 18M12 3c-3.5 4-3.5 14 0 18"/>`,
	"plus":         `<path d="M12 5v14M5 12h14"/>`,
}

func Icon(name string) template.HTML {
	return template.HTML(`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true">` + icons[name] + `</svg>`)
}
