// Tests alerting rules against synthetic series, using the Prometheus parser and query engine.
//
// Usage: alerts RULES SERIES [DASHBOARD]. For each alert, SERIES lists series on which it must be firing at the end,
// and series on which it must never fire. They have one value per minute, in the notation of `promtool test rules`.
// The queries in the Grafana dashboard DASHBOARD are checked for syntax errors.
//
// Usage: alerts panels LABELS SCRAPE... DASHBOARD... runs the dashboard queries on real scrapes (see panels.go).
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/util/annotations"
	"gopkg.in/yaml.v3"
)

type testCase struct {
	Fires  map[string]string
	Silent map[string]string
}

// memory is an in-memory store that the query engine selects series from.
type memory []storage.Series

func (m memory) Querier(int64, int64) (storage.Querier, error) { return m, nil }
func (m memory) Close() error                                  { return nil }

func (m memory) LabelValues(context.Context, string, *storage.LabelHints, ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return nil, nil, nil
}

func (m memory) LabelNames(context.Context, *storage.LabelHints, ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return nil, nil, nil
}

func (m memory) Select(_ context.Context, _ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	found := &seriesSet{at: -1}
	for _, series := range m {
		if matches(series.Labels(), matchers) {
			found.all = append(found.all, series)
		}
	}
	return found
}

func matches(set labels.Labels, matchers []*labels.Matcher) bool {
	for _, matcher := range matchers {
		if !matcher.Matches(set.Get(matcher.Name)) {
			return false
		}
	}
	return true
}

type seriesSet struct {
	all []storage.Series
	at  int
}

func (s *seriesSet) Next() bool                        { s.at++; return s.at < len(s.all) }
func (s *seriesSet) At() storage.Series                { return s.all[s.at] }
func (s *seriesSet) Err() error                        { return nil }
func (s *seriesSet) Warnings() annotations.Annotations { return nil }

type sample struct {
	ms    int64
	value float64
}

// load returns the series and the length of the longest one in minutes.
func load(definitions map[string]string) (memory, int, error) {
	var all memory
	minutes := 0
	for name, values := range definitions {
		set, sequence, err := parser.ParseSeriesDesc(name + " " + values)
		if err != nil {
			return nil, 0, fmt.Errorf("%s: %w", name, err)
		}
		var samples []chunks.Sample
		for minute, each := range sequence {
			if !each.Omitted {
				samples = append(samples, point{sample{int64(minute) * 60_000, each.Value}})
			}
		}
		all = append(all, storage.NewListSeries(set, samples))
		minutes = max(minutes, len(sequence))
	}
	return all, minutes, nil
}

// firings returns the minutes in which the alert fires, with any label set.
func firings(engine *promql.Engine, rule rulefmt.RuleNode, definitions map[string]string) ([]int, int, error) {
	series, minutes, err := load(definitions)
	if err != nil {
		return nil, 0, err
	}
	since := map[string]int{}
	var fired []int
	for minute := 0; minute < minutes; minute++ {
		at := time.UnixMilli(int64(minute) * 60_000)
		query, err := engine.NewInstantQuery(context.Background(), series, nil, rule.Expr.Value, at)
		if err != nil {
			return nil, 0, err
		}
		vector, err := query.Exec(context.Background()).Vector()
		if err != nil {
			return nil, 0, err
		}
		active := map[string]int{}
		fires := false
		for _, element := range vector {
			key := element.Metric.String()
			active[key] = minute
			if start, known := since[key]; known {
				active[key] = start
			}
			fires = fires || time.Duration(minute-active[key])*time.Minute >= time.Duration(rule.For)
		}
		since = active
		if fires {
			fired = append(fired, minute)
		}
	}
	return fired, minutes, nil
}

func check(rulesPath, seriesPath string) (problems []string, count int) {
	groups, errs := rulefmt.ParseFile(rulesPath)
	for _, err := range errs {
		problems = append(problems, err.Error())
	}
	text, err := os.ReadFile(seriesPath)
	testCases := map[string]testCase{}
	if err == nil {
		err = yaml.Unmarshal(text, &testCases)
	}
	if err != nil || len(problems) > 0 {
		return append(problems, fmt.Sprint(err)), 0
	}
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1_000_000, Timeout: time.Minute})
	for _, group := range groups.Groups {
		for _, rule := range group.Rules {
			name := rule.Alert.Value
			test, known := testCases[name]
			if !known {
				problems = append(problems, name+" has no test case")
				continue
			}
			delete(testCases, name)
			count++
			fired, minutes, err := firings(engine, rule, test.Fires)
			if err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", name, err))
			} else if len(fired) == 0 || fired[len(fired)-1] != minutes-1 {
				problems = append(problems, name+" is not firing at the end of its `fires` series")
			}
			fired, _, err = firings(engine, rule, test.Silent)
			if err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", name, err))
			} else if len(fired) > 0 {
				problems = append(problems, fmt.Sprintf("%s fired at minute %d of its `silent` series", name, fired[0]))
			}
		}
	}
	for name := range testCases {
		problems = append(problems, "test case for unknown alert "+name)
	}
	return problems, count
}

// queriesIn returns all queries in a dashboard, at any depth.
func queriesIn(value any) (queries []string) {
	switch value := value.(type) {
	case map[string]any:
		if query, ok := value["expr"].(string); ok {
			queries = append(queries, query)
		}
		for _, each := range value {
			queries = append(queries, queriesIn(each)...)
		}
	case []any:
		for _, each := range value {
			queries = append(queries, queriesIn(each)...)
		}
	}
	return queries
}

func queriesOf(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	var dashboard any
	if err == nil {
		err = json.Unmarshal(text, &dashboard)
	}
	return queriesIn(dashboard), err
}

func checkDashboard(path string) (problems []string) {
	queries, err := queriesOf(path)
	if err != nil {
		return []string{err.Error()}
	}
	for _, query := range queries {
		if _, err := parser.ParseExpr(strings.ReplaceAll(query, "$__rate_interval", "5m")); err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", query, err))
		}
	}
	return problems
}

func main() {
	if len(os.Args) > 3 && os.Args[1] == "panels" {
		if err := panels(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: alerts RULES SERIES [DASHBOARD]")
		os.Exit(2)
	}
	problems, count := check(os.Args[1], os.Args[2])
	for _, path := range os.Args[3:] {
		problems = append(problems, checkDashboard(path)...)
	}
	if len(problems) > 0 {
		fmt.Fprintln(os.Stderr, strings.Join(problems, "\n"))
		os.Exit(1)
	}
	fmt.Printf("%d alerts fire only when expected\n", count)
}
