/** Converts consumed records to JSON in the instance's embedded format. */
import type { ConsumerRecord } from "../../../client/consumer/consumer.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { HttpError } from "../http/errors.ts";
import { decodeData } from "../records/schemas.ts";
import type { Services } from "../services.ts";
import type { Convert } from "./consumer_instance.ts";
import { type Format, formatOf, V2_TYPE } from "./media_types.ts";

const decoder = new TextDecoder("utf-8", { fatal: true });

function jsonOf(bytes: Uint8Array | null): unknown {
  if (bytes === null) return null;
  try {
    return parseExactJson(decoder.decode(bytes));
  } catch (error) {
    throw new HttpError(408, 40801, `The record is not valid JSON: ${(error as Error).message}`);
  }
}

function recordData(
  { topic, partition, record: { offset } }: ConsumerRecord,
  key: unknown,
  value: unknown,
) {
  return { topic, key, value, partition, offset };
}

/** All schema-based formats have the same representation. */
function kindOf(format: Format): "binary" | "json" | "schema" {
  return format === "binary" || format === "json" ? format : "schema";
}

/** Throws an `HttpError` if the requested format differs from the instance's. */
export function converterFor(
  services: Services,
  format: Format,
  responseType: string,
): Convert<unknown> {
  const kind = kindOf(format);
  const requested = responseType === V2_TYPE ? "binary" : kindOf(formatOf(responseType));
  if (requested !== kind) {
    throw new HttpError(
      406,
      40601,
      "The requested embedded data format does not match the deserializer for this consumer instance",
    );
  }
  if (kind === "binary") {
    return (polled) =>
      recordData(
        polled,
        polled.record.key?.toBase64() ?? null,
        polled.record.value?.toBase64() ?? null,
      );
  }
  if (kind === "json") {
    return (polled) => recordData(polled, jsonOf(polled.record.key), jsonOf(polled.record.value));
  }
  const { serviceHost } = services;
  return async (polled) => {
    const { topic, record } = polled;
    const key = await decodeData(serviceHost, topic, record, "key");
    return recordData(polled, key, await decodeData(serviceHost, topic, record, "value"));
  };
}
