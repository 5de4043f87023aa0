/** The registrations of Apache Kafka and of each Takhin release. */
import type { Migration } from "../../protocol/node_report.ts";
import { SUPPORTED_FEATURES } from "../features.ts";
import { recordFeature } from "../image/image_records.ts";
import { identityFeatures } from "../mixed/migration.ts";

export type Features = ReturnType<typeof recordFeature>[];

/** Parses `NAME:MAX NAME:MAX ...`. */
function features(text: string): Features {
  return text.split(" ").map((each) => each.split(":")).map(([name, max]) => ({
    name: `${name}.version`,
    minSupportedVersion: name === "metadata" ? 7 : 0,
    maxSupportedVersion: Number(max),
  }));
}

/** These also apply to the controllers of Kafka 4.3 and 4.4. */
export const TAKHIN_260A153: Features = features(
  "group:1 kraft:1 metadata:30 share:1 streams:1 transaction:2 eligible.leader.replicas:1",
);
export const TAKHIN_0_2: Features = features(
  "group:1 kraft:1 metadata:33 share:2 streams:1 transaction:2 eligible.leader.replicas:1",
);

/** The order changes with every start of the broker. */
export const KAFKA_4_4: Features = features(
  "group:1 kraft:1 share:2 metadata:33 eligible.leader.replicas:1 transaction:2 streams:1",
);
export const KAFKA_4_2_IN_SNAPSHOT: Features = features(
  "group:1 kraft:1 metadata:29 share:1 streams:1 transaction:2 eligible.leader.replicas:1",
);
export const KAFKA_3_9: Features = features("kraft:1 metadata:21");

export function takhinFeatures(state: Migration["state"] = "none"): Features {
  return [...SUPPORTED_FEATURES, ...identityFeatures(state)].map(recordFeature);
}
