/** Encodes OpenTelemetry's `MetricsData`, as clients push it. */
import { concatenate } from "../../../lib/bytes.ts";

const encoder = new TextEncoder();

/** Encodes a length-delimited field of less than 16 KiB. */
function field(number: number, content: Uint8Array): Uint8Array {
  const { length } = content;
  const size = length < 128 ? [length] : [length & 127 | 128, length >> 7];
  return concatenate([Uint8Array.of(number << 3 | 2, ...size), content]);
}

/** Encodes a double or an integer as a `fixed64` field. */
function number(value: number): Uint8Array {
  const bytes = new Uint8Array(9);
  const view = new DataView(bytes.buffer);
  const isInteger = Number.isInteger(value);
  bytes[0] = (isInteger ? 6 : 4) << 3 | 1;
  if (isInteger) view.setBigInt64(1, BigInt(value), true);
  else view.setFloat64(1, value, true);
  return bytes;
}

/** Encodes the metrics alternately as gauges and as sums, which have additional fields. */
export function otlpMetrics(metrics: Readonly<Record<string, readonly number[]>>): Uint8Array {
  const all = Object.entries(metrics).map(([name, values], i) => {
    const points = values.map((value) => field(1, concatenate([TIME, number(value)])));
    const data = i % 2 === 0 ? field(5, concatenate(points)) : field(
      7,
      concatenate([...points, Uint8Array.of(2 << 3, 1, 3 << 3, 1)]),
    );
    return field(2, concatenate([field(1, encoder.encode(name)), data]));
  });
  const resource = field(1, field(1, field(1, encoder.encode("client_rack"))));
  const scope = field(2, concatenate([field(1, new Uint8Array(0)), ...all]));
  return field(1, concatenate([resource, scope]));
}

/** The `time_unix_nano` field, which precedes the value of a data point. */
const TIME = Uint8Array.of(3 << 3 | 1, 1, 2, 3, 4, 5, 6, 7, 8);
