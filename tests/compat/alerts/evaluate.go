package main

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// Targets are scraped and rules are evaluated once per step.
const (
	stepsPerMinute = 2
	stepMs         = 60_000 / stepsPerMinute
)

var stale = math.Float64frombits(value.StaleNaN)

// must ends the program if a file or a query is invalid.
func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// database holds the scraped series and the results of rules, indexed by metric name.
type database struct {
	memory
	engine  *promql.Engine
	steps   int
	byName  map[string]memory
	samples map[string][]chunks.Sample
}

func newDatabase(steps int) *database {
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1_000_000, Timeout: time.Minute})
	return &database{nil, engine, steps, map[string]memory{}, map[string][]chunks.Sample{}}
}

func (d *database) Querier(int64, int64) (storage.Querier, error) { return d, nil }

func (d *database) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	for _, matcher := range matchers {
		if matcher.Name == labels.MetricName {
			return d.byName[matcher.Value].Select(ctx, sorted, hints, matchers...)
		}
	}
	panic("a selector has no metric name")
}

// series returns a function that sets a series' value. A step without one has a staleness marker.
func (d *database) series(set labels.Labels) func(step int, value float64) {
	samples, known := d.samples[set.String()]
	if !known {
		for step := range d.steps {
			samples = append(samples, point{sample{int64(step) * stepMs, stale}})
		}
		d.samples[set.String()] = samples
		name := set.Get(labels.MetricName)
		d.byName[name] = append(d.byName[name], storage.NewListSeries(set, samples))
	}
	return func(step int, value float64) { samples[step] = point{sample{int64(step) * stepMs, value}} }
}

func (d *database) query(expression string, step int) promql.Vector {
	ctx := context.Background()
	query := must(d.engine.NewInstantQuery(ctx, d, nil, expression, time.UnixMilli(int64(step)*stepMs)))
	return must(query.Exec(ctx).Vector())
}

// evaluate runs the rules in order, as Prometheus does in a group, and reports each firing alert.
func (d *database) evaluate(rules []rulefmt.RuleNode, report func(alert labels.Labels, step int)) {
	since := map[string]int{}
	for step := range d.steps {
		active := map[string]int{}
		for _, rule := range rules {
			for _, element := range d.query(rule.Expr.Value, step) {
				builder := labels.NewBuilder(element.Metric).Set(labels.MetricName, rule.Record.Value)
				key := builder.Set("alertname", rule.Alert.Value).Labels().String()
				if _, isDuplicate := active[key]; isDuplicate || !isFinite(element.F) {
					panic(fmt.Sprintf("duplicate or non-finite result: %s = %v", key, element.F))
				}
				active[key] = step
				if start, known := since[key]; known {
					active[key] = start
				}
				if rule.Record.Value != "" {
					d.series(builder.Labels())(step, element.F)
				} else if int64(step-active[key])*stepMs >= time.Duration(rule.For).Milliseconds() {
					alert := builder.Set(labels.MetricName, "ALERTS").Set("alertstate", "firing").Labels()
					d.series(alert)(step, 1)
					report(alert, step)
				}
			}
		}
		since = active
	}
}

func isFinite(value float64) bool { return !math.IsNaN(value) && !math.IsInf(value, 0) }
