// Tests alerting rules against synthetic series, using the Prometheus parser and query engine.
//
// Usage: alerts RULES SERIES INCIDENTS DASHBOARD. series.yaml and incidents.yaml describe their formats.
//
// Usage: alerts panels LABELS SCRAPE... DASHBOARD... runs the dashboard queries on real scrapes (see panels.go).
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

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

func main() {
	if len(os.Args) > 3 && os.Args[1] == "panels" {
		if err := panels(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) != 5 {
		fmt.Fprintln(os.Stderr, "usage: alerts RULES SERIES INCIDENTS DASHBOARD")
		os.Exit(2)
	}
	problems, count := check(os.Args[1], os.Args[2], os.Args[3], os.Args[4])
	if len(problems) > 0 {
		fmt.Fprintln(os.Stderr, strings.Join(problems, "\n"))
		os.Exit(1)
	}
	fmt.Printf("%d scenarios raise only the expected alerts\n", count)
}
