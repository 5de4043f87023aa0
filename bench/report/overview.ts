/** Renders a bar chart of Takhin relative to Kafka, for every published target that is a ratio. */
import { type TargetOutcome, targetOutcomes } from "./outcomes.ts";
import { logScale } from "./scale.ts";
import { ratioOf } from "./section.ts";
import type { Section, TextSection } from "../result_types.ts";
import { KAFKA } from "../results.ts";
import { element, FILLED, label, rule, svgDocument } from "./svg.ts";

const WIDTH = 860;
const LEFT = 430;
const RIGHT = 800;
const TOP = 75;
const ROW = 22;
const BAR = 12;

interface Bar {
  readonly name: string;
  /**
   * The improvement factor. Above 1, Takhin is better, whichever direction is better for the
   * metric.
   */
  readonly times: number;
  readonly target: number;
}

function barOf({ label: name, row, target: { ratio: target } }: TargetOutcome): Bar | null {
  const ratio = ratioOf(row, KAFKA);
  const isDrawn = ratio !== null && ratio > 0;
  if (!isDrawn || target === undefined) return null;
  const above = target.side === "above";
  return {
    name,
    times: above ? ratio : 1 / ratio,
    target: above ? target.share : 1 / target.share,
  };
}

/** Returns the SVG, or null if nothing was compared with Kafka. */
export function overview(sections: readonly (Section | TextSection)[]): string | null {
  const bars = targetOutcomes(sections).flatMap((outcome) => barOf(outcome) ?? []);
  if (bars.length === 0) return null;
  const { position, ticks } = logScale([
    0.5,
    2,
    ...bars.flatMap(({ times, target }) => [times, target]),
  ]);
  const xOf = (value: number) => LEFT + position(value) * (RIGHT - LEFT);
  const bottom = TOP + bars.length * ROW;
  const tickStyle = { "text-anchor": "middle", class: "muted" };
  return svgDocument(
    WIDTH,
    bottom + 40,
    "Takhin vs. Apache Kafka",
    [
      label(20, TOP - 18, "Improvement factor over Kafka. The mark shows the target.", {
        class: "muted",
      }),
      ...ticks.flatMap((tick) => [
        rule(xOf(tick), TOP, xOf(tick), bottom),
        label(xOf(tick), bottom + 18, `${tick} x`, tickStyle),
      ]),
      ...bars.map(({ name, times, target }, i) => {
        const y = TOP + i * ROW + ROW / 2;
        const [from, to] = [xOf(1), xOf(times)].sort((a, b) => a - b);
        const bar = { class: times >= 1 ? "takhin" : "kafka", ...FILLED };
        const mark = { class: "ink", "stroke-width": 2 };
        return label(LEFT - 12, y + 4, name, { "text-anchor": "end" }) +
          element("rect", { x: from, y: y - BAR / 2, width: to - from, height: BAR, ...bar }) +
          rule(xOf(target), y - BAR / 2 - 2, xOf(target), y + BAR / 2 + 2, mark);
      }),
      rule(xOf(1), TOP, xOf(1), bottom, { class: "muted" }),
    ].join(""),
  );
}
