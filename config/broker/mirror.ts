/** The settings that `takhin mirror start` stores. They cannot be set per broker or statically. */
import { boolean, type ConfigKeys, long, password, string } from "../define.ts";

const STORED = { update: "cluster-wide", internal: true } as const;

export const MIRROR_CONFIGS = {
  "takhin.mirror.source": string(null, {
    doc: "Bootstrap servers of the mirror's source, as set by `takhin mirror start`. Changing " +
      "them discards the stored credentials.",
    ...STORED,
  }),
  "takhin.mirror.source.cluster.id": string(null, {
    doc: "Cluster ID of the mirror's source. It cannot change until `takhin mirror stop`.",
    ...STORED,
  }),
  "takhin.mirror.include": string(null, {
    doc: "RE2 pattern for the topics to mirror, as set by `takhin mirror start --include`.",
    ...STORED,
  }),
  "takhin.mirror.exclude": string(null, {
    doc: "RE2 pattern for the topics not to mirror, as set by `takhin mirror start --exclude`.",
    ...STORED,
  }),
  "takhin.mirror.groups.include": string(null, {
    doc: "RE2 pattern for the groups whose offsets are copied (`--include-groups`).",
    ...STORED,
  }),
  "takhin.mirror.groups.exclude": string(null, {
    doc: "RE2 pattern for the groups whose offsets are not copied (`--exclude-groups`).",
    ...STORED,
  }),
  "takhin.mirror.principals.include": string(null, {
    doc: "RE2 pattern for the principals whose ACLs are copied (`--include-principals`).",
    ...STORED,
  }),
  "takhin.mirror.principals.exclude": string(null, {
    doc: "RE2 pattern for the principals whose ACLs are not copied (`--exclude-principals`).",
    ...STORED,
  }),
  "takhin.mirror.acls.enable": boolean(true, {
    doc: "Whether the mirror copies ACLs. `takhin mirror start --without-acls` disables it.",
    ...STORED,
  }),
  "takhin.mirror.throttled.rate": long(null, {
    doc: "Maximum rate at which the mirror fetches records, in bytes per second, as set by " +
      "`takhin mirror start --throttle`.",
    min: 1,
    ...STORED,
  }),
  "takhin.mirror.credentials": password(null, {
    doc: "TLS and SASL settings for the mirror's source, as set by `takhin mirror start " +
      "--source-config`. Brokers resolve no paths or config providers in them.",
    ...STORED,
  }),
} as const satisfies ConfigKeys;
