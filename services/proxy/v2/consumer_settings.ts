/** Parses the settings of a new consumer instance. */
import { hyphenatedUuid, randomUuidBytes } from "../../../lib/uuid.ts";
import { systemRandom } from "../../../lib/random.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { unprocessable } from "../http/errors.ts";
import { INT32, optional, STRING, validate } from "../http/validation.ts";
import type { InstanceSettings } from "./consumer_instance.ts";
import { type Format, FORMATS } from "./media_types.ts";
import { NEW_CONSUMER } from "./requests.ts";

/** The default of `consumer.request.timeout.ms`. */
const DEFAULT_WAIT_MS = 1_000;

const BYTES_MIN_MAX = 10_000_000;

function badConfig(name: string, value: string, reason: string): Error {
  const message =
    `Invalid consumer configuration: Invalid value ${value} for configuration ${name}: ${reason}`;
  return unprocessable(message, 42204);
}

const DURATION = /^by_duration:P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/;

/** Parses `auto.offset.reset`. */
function parseOffsetReset(text: string): () => StartPosition | null {
  if (text === "earliest") return () => "beginning";
  if (text === "latest") return () => "end";
  if (text === "none") return () => null;
  const duration = DURATION.exec(text);
  if (duration === null) {
    throw badConfig(
      "auto.offset.reset",
      text,
      "it must be earliest, latest, none or by_duration:PnDTnHnMnS",
    );
  }
  const [days, hours, minutes, seconds] = duration.slice(1).map((part) => Number(part ?? 0));
  const milliseconds = (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000;
  return () => ({ timestamp: Date.now() - milliseconds });
}

const OPTIONAL_INT32 = optional(INT32);
const OPTIONAL_STRING = optional(STRING);

function parseBytesMin(bytes: number | undefined): number | undefined {
  if (bytes === undefined || bytes === -1) return undefined;
  if (bytes >= 0 && bytes <= BYTES_MIN_MAX) return bytes;
  throw unprocessable(
    "Invalid consumer configuration. It does not abide by the constraints: Invalid value " +
      `${bytes} for configuration fetch.min.bytes: it must be from -1 to ${BYTES_MIN_MAX}`,
    40001,
  );
}

export function parseFormat(text = "binary"): Format {
  const format = FORMATS.find((each) => each === text.toLowerCase());
  if (format === undefined) throw unprocessable("Invalid format type.");
  return format;
}

/** Throws an `HttpError` for an invalid setting. */
export function parseSettings(body: unknown): { name: string; settings: InstanceSettings } {
  const fields = validate(NEW_CONSUMER, body ?? {});
  const format = parseFormat(fields.format);
  const bytesMin = parseBytesMin(
    fields["fetch.min.bytes"] ??
      validate(OPTIONAL_INT32, fields.responseMinBytes, ["responseMinBytes"]),
  );
  const commits = (fields["auto.commit.enable"] ?? "true").toLowerCase();
  if (commits !== "true" && commits !== "false") {
    throw badConfig("enable.auto.commit", commits, "it must be true or false");
  }
  const waitMs = fields["consumer.request.timeout.ms"] ??
    validate(OPTIONAL_INT32, fields.requestWaitMs, ["requestWaitMs"]);
  const name = fields.id ?? validate(OPTIONAL_STRING, fields.name, ["name"]) ??
    `rest-consumer-${hyphenatedUuid(randomUuidBytes(systemRandom))}`;
  return {
    name,
    settings: {
      format,
      initial: parseOffsetReset(fields["auto.offset.reset"] ?? "latest"),
      autoCommit: commits === "true",
      bytesMin,
      waitMsMax: waitMs ?? DEFAULT_WAIT_MS,
    },
  };
}
