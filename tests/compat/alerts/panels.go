package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// scrapeMs is the scrape interval in deploy/prometheus/prometheus.yml.
const scrapeMs = 15_000

// A dashboard variable is either a time range or a label value.
var (
	timeVariable  = regexp.MustCompile(`\[\$\w+\]`)
	valueMatcher  = regexp.MustCompile(`=~?\s*(["'])([^"']*\$[^"']*)["']`)
	valueVariable = regexp.MustCompile(`\$(?:\w+|\{\w+\})`)
)

func withValues(query string) string {
	query = timeVariable.ReplaceAllString(query, "[5m]")
	return valueMatcher.ReplaceAllStringFunc(query, func(matcher string) string {
		value := valueMatcher.FindStringSubmatch(matcher)[2]
		return `=~"` + valueVariable.ReplaceAllString(value, ".+") + `"`
	})
}

// loadScrapes reads consecutive scrapes of a node and adds `up` and the target labels, as Prometheus does.
func loadScrapes(target labels.Labels, paths []string) (memory, error) {
	samples := map[string][]chunks.Sample{}
	sets := map[string]labels.Labels{}
	for i, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for _, line := range strings.Split("up 1\n"+string(text), "\n") {
			end := strings.LastIndexByte(line, ' ')
			if end < 0 || line[0] == '#' {
				continue
			}
			name := line[:end]
			value, err := strconv.ParseFloat(line[end+1:], 64)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", line, err)
			}
			if _, known := sets[name]; !known {
				parsed, err := parser.ParseMetric(name)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
				all := labels.NewBuilder(parsed)
				target.Range(func(label labels.Label) { all.Set(label.Name, label.Value) })
				sets[name] = all.Labels()
			}
			samples[name] = append(samples[name], point{sample{int64(i) * scrapeMs, value}})
		}
	}
	var all memory
	for name, points := range samples {
		all = append(all, storage.NewListSeries(sets[name], points))
	}
	return all, nil
}

// hasData reports whether an instant query returns at least one value other than NaN.
func hasData(engine *promql.Engine, series memory, expression string, now time.Time) (bool, error) {
	query, err := engine.NewInstantQuery(context.Background(), series, nil, expression, now)
	if err != nil {
		return false, err
	}
	vector, err := query.Exec(context.Background()).Vector()
	for _, element := range vector {
		if !math.IsNaN(element.F) {
			return true, err
		}
	}
	return false, err
}

// panels checks that every dashboard query returns data. `arguments` are the target labels,
// scrapes in the Prometheus text format (`.prom`), and Grafana dashboards (`.json`).
func panels(arguments []string) error {
	target, err := parser.ParseMetric(arguments[0])
	if err != nil {
		return err
	}
	var scrapes, dashboards []string
	for _, path := range arguments[1:] {
		if strings.HasSuffix(path, ".prom") {
			scrapes = append(scrapes, path)
		} else {
			dashboards = append(dashboards, path)
		}
	}
	series, err := loadScrapes(target, scrapes)
	if err != nil {
		return err
	}
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1_000_000, Timeout: time.Minute})
	now := time.UnixMilli(int64(len(scrapes)-1) * scrapeMs)
	var empty []string
	for _, path := range dashboards {
		queries, err := queriesOf(path)
		if err != nil {
			return err
		}
		withData := 0
		for _, query := range queries {
			found, err := hasData(engine, series, withValues(query), now)
			if err != nil {
				return fmt.Errorf("%s: %w", query, err)
			}
			if found {
				withData++
			} else {
				empty = append(empty, query)
			}
		}
		fmt.Printf("%s: %d of %d queries return data\n", path[strings.LastIndexByte(path, '/')+1:], withData, len(queries))
	}
	if len(empty) > 0 {
		return fmt.Errorf("these queries return no data:\n%s", strings.Join(empty, "\n"))
	}
	return nil
}
