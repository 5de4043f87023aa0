/** Renders a line plot with one or more lines per broker. */
import { linearScale, logScale, type Scale, shortNumber } from "./scale.ts";
import type { Axis, Line, Plot } from "../result_types.ts";
import { classOf, element, FILLED, label, rule, STROKED, svgDocument } from "./svg.ts";

const WIDTH = 720;
const HEIGHT = 400;
const LEFT = 70;
const RIGHT = 700;
const TOP = 75;
const BOTTOM = 345;

const DASHES = "6 4";

/** The approximate width of a legend character, and the gap between legend entries, in pixels. */
const CHAR_WIDTH = 7;
const GAP = 45;

const scaleOf = ({ log }: Axis, values: readonly number[]): Scale =>
  log ? logScale(values) : linearScale(values);

const nameOf = ({ broker, name }: Line) => name === undefined ? broker : `${broker}, ${name}`;

export function linePlot({ title, x, y, lines }: Plot): string {
  const points = lines.flatMap(({ points }) => points);
  const xScale = scaleOf(x, points.map(([value]) => value));
  const yScale = scaleOf(y, points.map(([, value]) => value));
  const xOf = (value: number) => LEFT + xScale.position(value) * (RIGHT - LEFT);
  const yOf = (value: number) => BOTTOM - yScale.position(value) * (BOTTOM - TOP);
  return svgDocument(
    WIDTH,
    HEIGHT,
    title,
    [
      ...yScale.ticks.flatMap((tick) => [
        rule(LEFT, yOf(tick), RIGHT, yOf(tick)),
        label(LEFT - 8, yOf(tick) + 4, shortNumber(tick), { "text-anchor": "end", class: "muted" }),
      ]),
      ...xScale.ticks.flatMap((tick) => [
        rule(xOf(tick), BOTTOM, xOf(tick), BOTTOM + 5),
        label(xOf(tick), BOTTOM + 19, shortNumber(tick), {
          "text-anchor": "middle",
          class: "muted",
        }),
      ]),
      label((LEFT + RIGHT) / 2, HEIGHT - 14, x.label, { "text-anchor": "middle", class: "muted" }),
      label(20, TOP - 14, y.label, { class: "muted" }),
      ...lines.map((line) => lineShapes(line, xOf, yOf)),
      legend(lines),
    ].join(""),
  );
}

function lineShapes(
  { broker, dashed, points }: Line,
  xOf: (value: number) => number,
  yOf: (value: number) => number,
): string {
  const brokerClass = { class: classOf(broker) };
  const path = points.map(([x, y]) => `${xOf(x).toFixed(1)},${yOf(y).toFixed(1)}`).join(" ");
  return element("polyline", {
    points: path,
    ...brokerClass,
    ...STROKED,
    "stroke-width": 2,
    "stroke-dasharray": dashed ? DASHES : "none",
  }) + points.map(([x, y]) =>
    element("circle", { cx: xOf(x), cy: yOf(y), r: 3, ...brokerClass, ...FILLED })
  )
    .join("");
}

/** Lays out the legend above the plot, from right to left. */
function legend(lines: readonly Line[]): string {
  let right = RIGHT;
  return lines.toReversed().map((line) => {
    const left = right - nameOf(line).length * CHAR_WIDTH;
    right = left - GAP;
    const stroke = {
      class: classOf(line.broker),
      "stroke-width": 2,
      "stroke-dasharray": line.dashed ? DASHES : "none",
    };
    return rule(left - 28, TOP - 18, left - 6, TOP - 18, stroke) +
      label(left, TOP - 14, nameOf(line));
  }).join("");
}
