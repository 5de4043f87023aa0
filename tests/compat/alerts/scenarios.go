package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"gopkg.in/yaml.v3"
)

const incidentMinutes = 30

// scenario is an entry of incidents.yaml, or one half of an entry of series.yaml.
type scenario struct {
	Nodes, Series, Tiles, Labels map[string]string
	Firing, Transient            []string

	name    string
	subject string // The only alert that is checked, for an entry of series.yaml.
	healthy map[string]string
	steps   int
	fired   map[string][]int
}

type panel struct {
	Title, Type string
	Targets     []struct{ Expr string }
}

func readYaml[T any](path string) (result T) {
	err := yaml.Unmarshal(must(os.ReadFile(path)), &result)
	return must(result, err)
}

func parseValues(text string) []parser.SequenceValue {
	_, values, err := parser.ParseSeriesDesc("series " + text)
	return must(values, err)
}

func valueAt(values []parser.SequenceValue, step int) float64 {
	if each := values[min(step/stepsPerMinute, len(values)-1)]; !each.Omitted {
		return each.Value
	}
	return stale
}

// add stores a series for the steps in which its target is up.
func (s *scenario) add(d *database, name, text, instance, upText string) {
	builder := labels.NewBuilder(labels.FromMap(s.Labels)).Set("instance", instance)
	must(parser.ParseMetric(name)).Range(func(label labels.Label) { builder.Set(label.Name, label.Value) })
	set, values, up := d.series(builder.Labels()), parseValues(text), parseValues(upText)
	for step := range s.steps {
		if valueAt(up, step) == 1 {
			set(step, valueAt(values, step))
		}
	}
}

// load stores the more specific series later, so that they override the others.
func (s *scenario) load(d *database) {
	for node, up := range s.Nodes {
		id, isActive := node[len(node)-1:], "0"
		if id == "1" {
			isActive = "1"
		}
		s.add(d, "up", up, node, "1")
		s.add(d, `takhin_node_info{node_id="`+id+`"}`, "1", node, up)
		s.add(d, "kafka_controller_kafkacontroller_activecontrollercount", isActive, node, up)
		for _, series := range []map[string]string{s.healthy, s.Series} {
			for name, values := range series {
				if !strings.Contains(name, "instance=") {
					s.add(d, name, values, node, up)
				}
			}
		}
	}
	for name, values := range s.Series {
		if node := must(parser.ParseMetric(name)).Get("instance"); node != "" || s.Nodes == nil {
			s.add(d, name, values, node, cmp.Or(s.Nodes[node], "1"))
		}
	}
}

func (s *scenario) record(alert labels.Labels, step int) {
	name := alert.Get("alertname")
	if step >= s.steps || (s.subject != "" && s.subject != name) {
		return
	}
	if s.subject == "" {
		name = strings.TrimSpace(name + " " + cmp.Or(alert.Get("instance"), alert.Get("node_id")))
	}
	s.fired[name] = append(s.fired[name], step)
}

func (s *scenario) checkAlerts() (problems []string) {
	for _, name := range s.Firing {
		if steps := s.fired[name]; len(steps) == 0 || len(steps) != s.steps-steps[0] {
			problems = append(problems, fmt.Sprintf("%s must fire once and until the end, but fired in steps %v", name, steps))
		}
	}
	for name, steps := range s.fired {
		isTransient := slices.Contains(s.Transient, name) && slices.Max(steps) < s.steps-1
		if !isTransient && !slices.Contains(s.Firing, name) {
			problems = append(problems, fmt.Sprintf("%s fired at minute %d", name, steps[0]/stepsPerMinute))
		}
	}
	return problems
}

func (s *scenario) checkPanels(d *database, panels []panel) (problems []string) {
	variables := strings.NewReplacer(
		"$job", "takhin", "$cluster", s.Labels["kafka_cluster"], "$instance", ".+", "$__rate_interval", "2m")
	isDead := s.Nodes != nil
	for _, up := range s.Nodes {
		isDead = isDead && valueAt(parseValues(up), s.steps-1) != 1
	}
	shown := map[string]string{}
	for _, panel := range panels {
		shown[panel.Title] = "No data"
		for _, target := range panel.Targets {
			for i, element := range d.query(variables.Replace(target.Expr), s.steps-1) {
				shown[panel.Title] = fmt.Sprint(element.F)
				if !isFinite(element.F) || (panel.Type == "stat" && i > 0) || (isDead && panel.Title != "Nodes down") {
					problems = append(problems, fmt.Sprintf("%q shows %v", panel.Title, element))
				}
			}
		}
	}
	for title, expected := range s.Tiles {
		if shown[title] != expected {
			problems = append(problems, fmt.Sprintf("%q shows %s instead of %s", title, shown[title], expected))
		}
	}
	return problems
}

// run evaluates the scenarios as clusters in one Prometheus, so a query that mixes clusters fails.
// Each also has a twin in another job, which must have no effect.
func run(scenarios []*scenario, rules []rulefmt.RuleNode, panels []panel) (problems []string) {
	d := newDatabase(slices.MaxFunc(scenarios, func(a, b *scenario) int { return a.steps - b.steps }).steps)
	byCluster := map[string]*scenario{}
	for _, s := range scenarios {
		s.fired = map[string][]int{}
		s.load(d)
		byCluster[s.Labels["kafka_cluster"]] = s
		twin := *s
		twin.Labels = map[string]string{"job": "takhin-staging", "kafka_cluster": s.Labels["kafka_cluster"]}
		twin.load(d)
	}
	d.evaluate(rules, func(alert labels.Labels, step int) {
		if s := byCluster[alert.Get("kafka_cluster")]; s != nil && alert.Get("job") == "takhin" {
			s.record(alert, step)
		} else {
			problems = append(problems, "an alert belongs to no cluster: "+alert.String())
		}
	})
	for _, s := range scenarios {
		for _, problem := range append(s.checkAlerts(), s.checkPanels(d, panels)...) {
			problems = append(problems, s.name+": "+problem)
		}
	}
	return problems
}

func readScenarios(seriesPath, incidentsPath string) (all []*scenario) {
	for alert, test := range readYaml[map[string]struct{ Fires, Silent map[string]string }](seriesPath) {
		all = append(all,
			&scenario{name: alert + " fires", subject: alert, Series: test.Fires, Firing: []string{alert}},
			&scenario{name: alert + " silent", subject: alert, Series: test.Silent})
	}
	for _, s := range all {
		for _, values := range s.Series {
			s.steps = max(s.steps, len(parseValues(values))*stepsPerMinute)
		}
	}
	file := readYaml[struct {
		Healthy   map[string]string
		Incidents map[string]*scenario
	}](incidentsPath)
	for name, s := range file.Incidents {
		s.name, s.healthy, s.steps = name, file.Healthy, incidentMinutes*stepsPerMinute
		if s.Nodes == nil {
			s.Nodes = map[string]string{"n1": "1", "n2": "1", "n3": "1"}
		}
		all = append(all, s)
	}
	return all
}

func check(rulesPath, seriesPath, incidentsPath, dashboardPath string) (problems []string, count int) {
	file, errs := rulefmt.ParseFile(rulesPath)
	var rules []rulefmt.RuleNode
	for _, group := range must(file, errors.Join(errs...)).Groups {
		rules = append(rules, group.Rules...)
	}
	panels := readYaml[struct{ Panels []panel }](dashboardPath).Panels
	all := readScenarios(seriesPath, incidentsPath)
	var shared []*scenario
	isTested := map[string]bool{}
	for _, s := range all {
		for _, alert := range s.Firing {
			isTested[strings.Fields(alert)[0]] = true
		}
		if s.Labels == nil {
			s.Labels = map[string]string{"job": "takhin", "kafka_cluster": s.name}
			shared = append(shared, s)
		} else {
			problems = append(problems, run([]*scenario{s}, rules, panels)...)
		}
	}
	problems = append(problems, run(shared, rules, panels)...)
	for _, rule := range rules {
		if name := rule.Alert.Value; name != "" && !isTested[name] {
			problems = append(problems, name+" has no test case")
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems), len(all)
}
