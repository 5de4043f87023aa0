import { useEffect, useRef, useState } from "react";
import { isDark, useSettings } from "../settings.ts";
import { useTime } from "../use_time.ts";
import type { Plot, PlotData } from "./plot.ts";

interface ChartProps {
  readonly label: string;
  readonly data: PlotData;
  readonly format: (value: number) => string;
  readonly isInteger?: boolean;
  /** Reduces the height, to leave space for a list below. */
  readonly isCompact?: boolean;
}

/** A time series chart. The legend shows the latest values, or those under the pointer. */
export function Chart({ label, data, format, isInteger, isCompact }: ChartProps) {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | null>(null);
  const latest = useRef(data);
  latest.current = data;
  const settings = useSettings();
  const formatTime = useTime();
  const [point, setPoint] = useState<number | null>(null);
  const dark = isDark(settings);

  useEffect(() => {
    let isCanceled = false;
    const observer = new ResizeObserver(() => plot.current?.resize());
    void import("./plot.ts").then(({ Plot }) => {
      if (isCanceled) return;
      const { zone } = settings;
      plot.current = new Plot(element.current!, latest.current, {
        zone,
        format,
        isInteger,
        onPoint: setPoint,
      });
      observer.observe(element.current!);
    });
    return () => {
      isCanceled = true;
      observer.disconnect();
      plot.current?.close();
      plot.current = null;
    };
  }, [dark, settings.zone, data.series.length]);
  useEffect(() => plot.current?.show(data), [data]);

  const index = point ?? data.timestamps.length - 1;
  const time = data.timestamps[index];
  return (
    <figure className="stack-small">
      <figcaption className="card-head">
        <h3>{label}</h3>
        <span className="legend">
          {data.series.map(({ label, values }) => (
            <span key={label}>
              {label !== "" && <i />}
              {label} {format(values[index] ?? 0)}
            </span>
          ))}
          {point !== null && time !== undefined && <span>{formatTime(time, false).slice(11)}</span>}
        </span>
      </figcaption>
      <div ref={element} className="plot" data-compact={isCompact || undefined} />
    </figure>
  );
}
