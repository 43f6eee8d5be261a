// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// WithLabels returns a gatherer that adds the labels of the setting metricsLabel to all series. As in RocketMQ, a pair that cannot be
// used is logged and left out, and a series keeps its own value of a label.
func WithLabels(g prometheus.Gatherer, setting string, logger *slog.Logger) prometheus.Gatherer {
	labels := map[string]string{}
	for part := range strings.SplitSeq(setting, ",") {
		pair, err := ParsePairs(part)
		maps.DeleteFunc(pair, func(name, _ string) bool { return name == "le" || name == "quantile" || strings.HasPrefix(name, "__") })
		if strings.TrimSpace(part) != "" && (err != nil || len(pair) == 0 || !utf8.ValidString(part)) {
			logger.Warn("a part of metricsLabel is ignored: want name:value,name:value, and no name that Prometheus reserves", "part", part)
			continue
		}
		maps.Copy(labels, pair)
	}
	if len(labels) == 0 {
		return g
	}
	var added []*dto.LabelPair
	for name, value := range labels {
		added = append(added, &dto.LabelPair{Name: &name, Value: &value})
	}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := g.Gather()
		for _, family := range families {
			for _, m := range family.Metric {
				all := slices.Concat(m.Label, added) // a copy: collectors keep their slices
				slices.SortStableFunc(all, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
				m.Label = slices.CompactFunc(all, func(a, b *dto.LabelPair) bool { return a.GetName() == b.GetName() })
			}
		}
		return families, err
	})
}
