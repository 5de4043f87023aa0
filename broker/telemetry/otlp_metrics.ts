/**
 * Parses metric names and values from OpenTelemetry's `MetricsData`, and skips all other fields.
 */

/** The input is not a valid `MetricsData` protobuf message. */
export class OtlpError extends Error {
  override name = "OtlpError";
}

/** Protobuf wire types. */
const VARINT = 0;
const FIXED64 = 1;
const LENGTH = 2;
const FIXED32 = 5;

/** The field numbers on the path from `MetricsData` to a data point's value. */
const RESOURCE_METRICS = 1;
const SCOPE_METRICS = 2;
const METRICS = 2;
const NAME = 1;
const GAUGE = 5;
const SUM = 7;
const DATA_POINTS = 1;
const AS_DOUBLE = 4;
const AS_INT = 6;

/** Any client may push, and a push is read without yielding. A metric takes about ten fields. */
const FIELDS_MAX = 200_000;

/** Names are truncated to this many bytes. */
const NAME_BYTES_MAX = 256;

type OnField = (field: number, type: number, at: number, length: number) => void;

const decoder = new TextDecoder();

class FieldReader {
  private readonly view: DataView;
  private count = 0;

  constructor(private readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** Visits the fields between `from` and `end`. Throws `OtlpError`. */
  walk(from: number, end: number, onField: OnField): void {
    let at = from;
    const varint = () => {
      let value = 0;
      for (let shift = 0; shift < 70; shift += 7) {
        if (at >= end) break;
        const byte = this.bytes[at++];
        value += (byte & 0x7f) * 2 ** shift;
        if (byte < 0x80) return value;
      }
      throw new OtlpError("unterminated varint");
    };
    while (at < end) {
      if (++this.count > FIELDS_MAX) {
        throw new OtlpError(`the message has more than ${FIELDS_MAX} fields`);
      }
      const key = varint();
      const type = key & 7;
      const start = at;
      let length: number;
      if (type === VARINT) {
        varint();
        length = at - start;
      } else if (type === LENGTH) {
        length = varint();
      } else if (type === FIXED64 || type === FIXED32) {
        length = type === FIXED64 ? 8 : 4;
      } else throw new OtlpError(`unsupported wire type ${type}`);
      const content = type === VARINT ? start : at;
      at = content + length;
      if (at > end) throw new OtlpError("a field extends past the end of its message");
      onField(Math.floor(key / 8), type, content, length);
    }
  }

  text(at: number, length: number): string {
    return decoder.decode(this.bytes.subarray(at, at + length));
  }

  double(at: number): number {
    return this.view.getFloat64(at, true);
  }

  integer(at: number): number {
    return Number(this.view.getBigInt64(at, true));
  }
}

/** Calls `onNumber` for each data point of each gauge and sum. Throws `OtlpError`. */
export function readMetrics(
  bytes: Uint8Array,
  onNumber: (name: string, value: number) => void,
): void {
  const fields = new FieldReader(bytes);
  const inside =
    (fieldNumber: number, then: (at: number, end: number) => void): OnField =>
    (field, type, at, length) => {
      if (field === fieldNumber && type === LENGTH) then(at, at + length);
    };
  const readMetric = (from: number, end: number) => {
    let name = "";
    const points: number[] = [];
    const readPoint = (at: number, pointEnd: number) =>
      fields.walk(at, pointEnd, (field, type, valueAt) => {
        if (type !== FIXED64) return;
        if (field === AS_DOUBLE) points.push(fields.double(valueAt));
        else if (field === AS_INT) points.push(fields.integer(valueAt));
      });
    fields.walk(from, end, (field, type, at, length) => {
      if (type !== LENGTH) return;
      if (field === NAME) name = fields.text(at, Math.min(length, NAME_BYTES_MAX));
      else if (field === GAUGE || field === SUM) {
        fields.walk(at, at + length, inside(DATA_POINTS, readPoint));
      }
    });
    for (const value of points) onNumber(name, value);
  };
  const readScope = (at: number, end: number) => fields.walk(at, end, inside(METRICS, readMetric));
  const readResource = (at: number, end: number) =>
    fields.walk(at, end, inside(SCOPE_METRICS, readScope));
  fields.walk(0, bytes.length, inside(RESOURCE_METRICS, readResource));
}
