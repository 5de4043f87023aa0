/** Importing this file loads every handler and its guard. */
import { groupShardModule } from "../../coordinator/group/group_coordinator.ts";
import * as groupShard from "../../coordinator/group/shard_module.ts";
import * as guards from "../authorization/guards.ts";
import * as deadLetters from "../share/dead_letters/dead_letter_writer.ts";
import { deadLettersModule, shareLeaderModule } from "../share/leader/lazy_share_leader.ts";
import * as shareLeader from "../share/leader/share_leader.ts";
import { subscriptionsModule } from "../telemetry/client_telemetry.ts";
import * as subscriptions from "../telemetry/subscriptions.ts";
import * as admin from "./admin_handlers.ts";
import type { ApiEntry } from "./api_handler.ts";
import {
  adminHandlers,
  API_ENTRIES,
  groupHandlers,
  guardsModule,
  shareHandlers,
  telemetryHandlers,
} from "./api_table.ts";
import * as group from "./group_handlers.ts";
import * as share from "./share_handlers.ts";
import * as telemetry from "./telemetry_handlers.ts";

adminHandlers.provide(admin);
deadLettersModule.provide(deadLetters);
groupHandlers.provide(group);
groupShardModule.provide(groupShard);
guardsModule.provide(guards);
shareHandlers.provide(share);
shareLeaderModule.provide(shareLeader);
subscriptionsModule.provide(subscriptions);
telemetryHandlers.provide(telemetry);

/** All APIs, with their schemas and handlers. */
export const API_TABLE: readonly ApiEntry[] = API_ENTRIES;
