/** The handlers for share groups and streams groups, which are loaded together on first use. */
import "./generated/share_handlers_imports.js";
import { shareGroupHeartbeat } from "../handlers/76_share_group_heartbeat.ts";
import { shareGroupDescribe } from "../handlers/77_share_group_describe.ts";
import { shareFetch } from "../handlers/78_share_fetch.ts";
import { shareAcknowledge } from "../handlers/79_share_acknowledge.ts";
import { initializeShareGroupState } from "../handlers/83_initialize_share_group_state.ts";
import { readShareGroupState } from "../handlers/84_read_share_group_state.ts";
import { writeShareGroupState } from "../handlers/85_write_share_group_state.ts";
import { deleteShareGroupState } from "../handlers/86_delete_share_group_state.ts";
import { readShareGroupStateSummary } from "../handlers/87_read_share_group_state_summary.ts";
import { streamsGroupHeartbeat } from "../handlers/88_streams_group_heartbeat.ts";
import { streamsGroupDescribe } from "../handlers/89_streams_group_describe.ts";
import { describeShareGroupOffsets } from "../handlers/90_describe_share_group_offsets.ts";
import { alterShareGroupOffsets } from "../handlers/91_alter_share_group_offsets.ts";
import { deleteShareGroupOffsets } from "../handlers/92_delete_share_group_offsets.ts";
import { streamsGroupTopologyDescriptionUpdate } from "../handlers/93_streams_group_topology_description_update.ts";
import type { ApiHandler } from "./api_handler.ts";

export const HANDLERS: readonly ApiHandler[] = [
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  initializeShareGroupState,
  readShareGroupState,
  writeShareGroupState,
  deleteShareGroupState,
  readShareGroupStateSummary,
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  streamsGroupTopologyDescriptionUpdate,
];
