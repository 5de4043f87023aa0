import type { Target } from "./harness.ts";
import { AVRO_TARGETS } from "./targets/avro.ts";
import { CERTIFICATE_TARGETS } from "./targets/certificates.ts";
import { CONFIG_TARGETS } from "./targets/configs.ts";
import { JSON_TARGETS } from "./targets/json.ts";
import { NETWORK_TARGETS } from "./targets/network.ts";
import { PROTOBUF_TARGETS } from "./targets/protobuf.ts";
import { RECORD_TARGETS } from "./targets/records.ts";

export const TARGETS: readonly Target[] = [
  ...AVRO_TARGETS,
  ...CERTIFICATE_TARGETS,
  ...CONFIG_TARGETS,
  ...JSON_TARGETS,
  ...NETWORK_TARGETS,
  ...PROTOBUF_TARGETS,
  ...RECORD_TARGETS,
];
