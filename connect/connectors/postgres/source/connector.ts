/** Change data capture from PostgreSQL, with the config keys and events of Debezium. */
import type { SourceConnector } from "../../../plugins/plugin.ts";
import { SOURCE_KEYS } from "./config/keys.ts";
import { checkOffsets } from "./offset.ts";
import { monitorPausedSlot } from "./slot_monitor.ts";
import { checkSnapshot } from "./tables/snapshot_scope.ts";
import { readChanges } from "./task.ts";
import { validate } from "./validation.ts";

export const postgresSource: SourceConnector = {
  type: "source",
  config: SOURCE_KEYS,
  dynamicKeys: /^(?:column\.(?:mask|truncate)|snapshot\.select\.statement\.overrides|driver)\./,
  tasksMax: 1,
  verifiesOffset: true,
  validate,
  checkOffsets,
  checkSnapshot,
  read: readChanges,
  whilePaused: monitorPausedSlot,
};
