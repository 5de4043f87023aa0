/** Draws time series with uPlot. Loaded when the first chart is shown. */
import UPlot from "uplot";

export interface PlotSeries {
  readonly label: string;
  readonly values: readonly (number | null)[];
}

export interface PlotData {
  /** Unix time in milliseconds, ascending. */
  readonly timestamps: readonly number[];
  readonly series: readonly PlotSeries[];
}

export interface PlotOptions {
  readonly zone: string;
  readonly format: (value: number) => string;
  /** Puts the ticks of the value axis only at integers. */
  readonly isInteger?: boolean;
  /** Called with the index of the point under the pointer, or null if the pointer has left. */
  readonly onPoint: (index: number | null) => void;
}

const FONT = '11px "Segoe UI", -apple-system, Inter, Roboto, "Noto Sans", sans-serif';

const INTEGER_STEPS = Array.from({ length: 19 }, (_, n) => [1, 2, 5].map((m) => m * 10 ** n))
  .flat();
/** The ticks are close enough, in pixels, that a compact chart has one above 0. */
const INTEGER_AXIS = { incrs: INTEGER_STEPS, space: 16 };

export class Plot {
  private readonly plot: UPlot;

  constructor(private readonly element: HTMLElement, data: PlotData, options: PlotOptions) {
    const color = (name: string) => getComputedStyle(element).getPropertyValue(name);
    const axis = {
      stroke: color("--muted"),
      font: FONT,
      grid: { stroke: color("--line"), width: 1 },
      ticks: { show: false },
    };
    this.plot = new UPlot(
      {
        width: element.clientWidth,
        height: element.clientHeight,
        tzDate: (seconds) => UPlot.tzDate(new Date(seconds * 1000), options.zone),
        // The last axis label is centered on the end of the lines, so the right padding is half
        // the width of "00:00:00".
        padding: [8, 26, 0, 0],
        cursor: { y: false, drag: { x: false, y: false }, points: { size: 7 } },
        legend: { show: false },
        scales: { y: { range: (_, _min, max) => [0, max > 0 ? max * 1.1 : 1] } },
        axes: [
          {
            ...axis,
            grid: { show: false },
            size: 26,
            // The minimum distance between labels. At the default, labels with seconds touch.
            space: 70,
            values: (_, splits, _axis, _space, stepSeconds) => {
              const format = new Intl.DateTimeFormat("en", {
                timeZone: options.zone,
                hour: "2-digit",
                minute: "2-digit",
                second: stepSeconds < 60 ? "2-digit" : undefined,
                hourCycle: "h23",
              });
              return splits.map((seconds) => format.format(seconds * 1000));
            },
          },
          {
            ...axis,
            ...options.isInteger && INTEGER_AXIS,
            size: 62,
            values: (_, splits) => splits.map(options.format),
          },
        ],
        series: [
          {},
          ...data.series.map(({ label }, i) => ({
            label,
            stroke: color(`--plot-${i + 1}`),
            width: 1.75,
            fill: i === 0 ? `color-mix(in srgb, ${color("--plot-1")} 9%, transparent)` : undefined,
            points: { show: false },
          })),
        ],
        hooks: { setCursor: [({ cursor }) => options.onPoint(cursor.idx ?? null)] },
      },
      toAlignedData(data),
      element,
    );
  }

  show(data: PlotData): void {
    this.plot.setData(toAlignedData(data));
  }

  resize(): void {
    const { clientWidth: width, clientHeight: height } = this.element;
    this.plot.setSize({ width, height });
  }

  close(): void {
    this.plot.destroy();
  }
}

function toAlignedData({ timestamps, series }: PlotData): UPlot.AlignedData {
  return [timestamps.map((ms) => ms / 1000), ...series.map(({ values }) => [...values])];
}
