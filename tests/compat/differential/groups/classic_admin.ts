/** Admin APIs for groups in every state: find the coordinator, describe, list and delete. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ClassicMember,
  joinAndSyncAlone,
  joinRequest,
  protocols,
  untilState,
} from "./classic_member.ts";
import { LATEST } from "./levels.ts";
import { commitTopics, offsetFetchRequest } from "./requests.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";

const GROUP = 0;

/** Timeout for a request that is expected to stay pending. */
const WAIT_MS = 60_000;

/** Creates a classic group in each state. Returns the group ids by state. */
async function groupsInAllStates(
  client: ScenarioClient,
  suffix = "",
): Promise<Record<string, string>> {
  const states = ["none", "simple", "empty", "preparing", "completing", "stable", "connect"];
  const ids = Object.fromEntries(states.map((state) => [state, client.unique(state + suffix)]));
  await client.sendUnsaved(OffsetCommit, {
    groupId: ids.simple,
    topics: commitTopics(9, new Map(), { [TOPIC_A]: [{ partition: 0 }, { partition: 1 }] }),
  }, { version: 9 });
  const leaver = await joinAndSyncAlone(client, "leaver", ids.empty);
  await leaver.leave("leave");
  await new ClassicMember(client, "completer", ids.completing).join("join");
  await joinAndSyncAlone(client, "worker", ids.connect, {
    protocolType: "connect",
    protocols: protocols(["sessioned"]),
  });
  for (const id of [ids.stable, ids.preparing]) {
    const member = await joinAndSyncAlone(client, `member`, id, { groupInstanceId: "i" });
    await client.sendUnsaved(OffsetCommit, {
      groupId: id,
      memberId: member.memberId,
      generationIdOrMemberEpoch: member.generationId,
      topics: commitTopics(9, new Map(), { [TOPIC_B]: [{ partition: 0 }] }),
    }, { version: 9 });
  }
  // This request stays pending until the scenario ends.
  client.sendUnsaved(JoinGroup, joinRequest(ids.preparing), {
    as: `waiter${suffix}`,
    version: 3,
    timeoutMs: WAIT_MS,
  });
  await untilState(client, ids.preparing, "PreparingRebalance", 2);
  return ids;
}

async function describing(client: ScenarioClient): Promise<void> {
  const ids = await groupsInAllStates(client);
  for (const [state, id] of Object.entries(ids)) {
    await client.sendAllVersions(state, DescribeGroups, { groups: [id] });
    await client.sendAllVersions(`${state}, with operations`, DescribeGroups, {
      groups: [id],
      includeAuthorizedOperations: true,
    }, { from: 3 });
  }
  await client.sendAllVersions("no groups", DescribeGroups, { groups: [] });
  await client.sendAllVersions("empty id", DescribeGroups, { groups: [""] });
  await client.sendAllVersions("all", DescribeGroups, { groups: Object.values(ids) });
  await client.sendAllVersions("one twice", DescribeGroups, {
    groups: [ids.stable, ids.stable, ids.none],
  });
}

async function listing(client: ScenarioClient): Promise<void> {
  await groupsInAllStates(client);
  await client.sendAllVersions("all", ListGroups, {});
  const states = [
    ["Stable"],
    ["stable"],
    [" STABLE "],
    ["Empty", "CompletingRebalance"],
    ["PreparingRebalance"],
    ["preparingrebalance"],
    ["preparing_rebalance"],
    ["Dead"],
    ["Assigning", "Reconciling"],
    ["nonsense"],
    [""],
    ["Stable", "Stable", "nonsense"],
  ];
  for (const statesFilter of states) {
    await client.sendAllVersions(`states ${statesFilter}`, ListGroups, { statesFilter }, {
      from: 4,
    });
  }
  const types = [
    ["classic"],
    ["Classic"],
    [" CLASSIC "],
    ["consumer"],
    ["share"],
    ["streams"],
    ["unknown"],
    ["nonsense"],
    [""],
    ["consumer", "classic"],
    ["nonsense", "classic"],
  ];
  for (const typesFilter of types) {
    await client.sendAllVersions(`types ${typesFilter}`, ListGroups, { typesFilter }, { from: 5 });
    await client.sendAllVersions(`types ${typesFilter}, stable`, ListGroups, {
      typesFilter,
      statesFilter: ["Stable"],
    }, { from: 5 });
  }
}

async function deleting(client: ScenarioClient): Promise<void> {
  const fetch = (groupId: string) => offsetFetchRequest(9, new Map(), [{ groupId, topics: null }]);
  for (const version of [0, 1, 2, 3]) {
    const ids = await groupsInAllStates(client, ` ${version}`);
    const send = (label: string, ...groupsNames: string[]) =>
      client.send(`${label}, ${version}`, DeleteGroups, { groupsNames }, { version });
    await send("no groups");
    await send("empty id", "");
    for (const [state, id] of Object.entries(ids)) {
      await send(state, id);
      await send(`${state} again`, id);
      await client.send(`describe ${state}, ${version}`, DescribeGroups, { groups: [id] });
      await client.send(`fetch ${state}, ${version}`, OffsetFetch, fetch(id), { version: 9 });
    }
    const again = await groupsInAllStates(client, ` ${version} again`);
    await send("all", ...Object.values(again));
    await send("one twice", again.none, again.none, again.stable);
  }
}

async function finding(client: ScenarioClient): Promise<void> {
  const body = (version: number, keys: string[], keyType: number) => ({
    ...(version < 4 ? { key: keys[0] } : { coordinatorKeys: keys }),
    ...(version === 0 ? {} : { keyType }),
  });
  for (const key of ["some group", "", "g".repeat(300), "ä/☃"]) {
    await client.sendAllVersions(
      `group ${key.slice(0, 9)}`,
      FindCoordinator,
      (version) => body(version, [key], GROUP),
    );
  }
  await client.sendAllVersions(
    "two groups",
    FindCoordinator,
    (version) => body(version, ["a", "b"], GROUP),
    {
      from: 4,
    },
  );
  await client.sendAllVersions(
    "one twice",
    FindCoordinator,
    (version) => body(version, ["a", "a"], GROUP),
    {
      from: 4,
    },
  );
  await client.sendAllVersions("none", FindCoordinator, (version) => body(version, [], GROUP), {
    from: 4,
  });
}

export const CLASSIC_ADMIN: readonly Scenario[] = [
  { title: "describing", levels: LATEST, run: describing },
  { title: "listing", levels: LATEST, run: listing },
  { title: "deleting", levels: LATEST, run: deleting },
  { title: "finding", levels: LATEST, run: finding },
];
