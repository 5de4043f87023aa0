/** `mirror start` and `mirror stop`. Both wait for the brokers, so that the next command sees the change. */
import { MIRROR_FILTERS } from "../../config/mirror/keys.ts";
import { recopySelector } from "../../config/mirror/topic_selection.ts";
import { awaitWithTimeout, sleep } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { type RequestSender, viaBroker } from "../admin/requests.ts";
import { topicMetadata } from "../admin/topics.ts";
import { type ClusterClient, isRetriableError } from "../cluster.ts";
import { checkMirror, type CheckResult } from "./check/check_mirror.ts";
import type { Finding, MirrorRequest } from "./check/findings.ts";
import { encodeCredentials } from "./source_credentials.ts";
import {
  deleteMirrorSettings,
  readMirrorSettings,
  readOwnership,
  writeMirrorSettings,
} from "./state.ts";

const APPLY_TIMEOUT_MS = 15_000;
const POLL_MS_MIN = 20;
const POLL_MS_MAX = 500;
const DISCOVERED_NODES_MAX = 10;

const RECOPIED =
  "the topic was promoted and deleted here, and is now copied again; if you do not " +
  "need it, repeat the command with --exclude, and delete it";
const NOT_RECOPIED = "the topic was promoted and deleted here, so it is not copied; to copy it " +
  "again, repeat the command once with --exclude for it, and once without";
const CUTOVER_ENDED = "this command ends the cutover, so the source's new topics and ACLs are " +
  `copied again; to prevent that, repeat it with --exclude '.*' --without-acls`;

/** Returns false on a timeout. */
async function awaitBrokers(
  mirror: ClusterClient,
  hasApplied: (broker: RequestSender) => Promise<boolean>,
): Promise<boolean> {
  const { clock } = mirror;
  const deadlineMs = clock.monotonic() + APPLY_TIMEOUT_MS;
  const poll = async (): Promise<boolean> => {
    try {
      const brokers = (await mirror.nodes()).map((node) => viaBroker(mirror, node));
      return !(await Promise.all(brokers.map(hasApplied))).includes(false);
    } catch (error) {
      if (isRetriableError(error)) return false;
      throw error;
    }
  };
  for (let delayMs = POLL_MS_MIN; clock.monotonic() < deadlineMs; delayMs *= 2) {
    if (await awaitWithTimeout(clock, deadlineMs - clock.monotonic(), poll())) return true;
    await sleep(clock, Math.min(delayMs, POLL_MS_MAX));
  }
  return false;
}

/** It is easy to forget the other options when repeating `start` only to change the credentials. */
function removedOptions(before: MirrorRequest | null, after: MirrorRequest): Finding[] {
  if (before === null) return [];
  const removed = (["include", "exclude"] as const)
    .filter((option) => before[option] !== null && after[option] === null)
    .map((option) => `--${option} '${before[option]}'`);
  for (const [field, , option] of MIRROR_FILTERS) {
    if (before[field] && !after[field]) removed.push(`${option} '${before[field]}'`);
  }
  if (before.throttleBytesPerSecond !== null && after.throttleBytesPerSecond === null) {
    removed.push(`--throttle ${before.throttleBytesPerSecond}`);
  }
  if (!before.copiesAcls && after.copiesAcls) removed.push("--without-acls");
  if (removed.length === 0) return [];
  const message = "omitted options no longer apply; to restore them, repeat the command with " +
    removed.join(" ");
  return [{ resource: "settings", message }];
}

/** Changes nothing if the result has a blocker. `credentials` must be those with which `source` was opened. */
export async function startMirror(
  mirror: ClusterClient,
  source: ClusterClient,
  request: MirrorRequest,
  credentials: string | null,
): Promise<CheckResult> {
  const result = await checkMirror(mirror, source, request);
  if (result.blockers.length > 0) return result;
  const previous = await mirror.withRetries(() => readMirrorSettings(mirror));
  const warnings = [...result.warnings, ...removedOptions(previous, request)];
  // A restarted node knows only the stored addresses, and must not depend on one source broker.
  const nodes = (await source.withRetries(() => source.nodes())).slice(0, DISCOVERED_NODES_MAX);
  const discovered = nodes.map(({ host, port }) => hostPort(host, port));
  const addresses = [...new Set(request.source.split(",").concat(discovered))].join();
  const settings = { ...request, source: addresses, sourceClusterId: result.sourceClusterId! };
  const ownership = await mirror.withRetries(() => readOwnership(mirror));
  if (ownership.isCutOver && previous?.sourceClusterId === settings.sourceClusterId) {
    warnings.push({ resource: "settings", message: CUTOVER_ENDED });
  }
  const isRecopied = recopySelector(ownership, previous, settings);
  const local = await mirror.withRetries(() => topicMetadata(mirror, null));
  const expected = new Set(result.topics);
  const deleted = new Set(ownership.promoted).difference(new Set(local.map(({ name }) => name)));
  for (const resource of deleted.intersection(expected)) {
    if (!isRecopied(resource)) expected.delete(resource);
    warnings.push({ resource, message: isRecopied(resource) ? RECOPIED : NOT_RECOPIED });
  }
  // The brokers must connect as the check did, so a plaintext source replaces stored credentials too.
  await mirror.withRetries(() =>
    writeMirrorSettings(mirror, settings, credentials ?? encodeCredentials({}))
  );
  const isApplied = await awaitBrokers(
    mirror,
    async (broker) =>
      (await readMirrorSettings(broker))?.source === settings.source &&
      (await topicMetadata(broker, [...expected]))
        .every(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
  );
  if (isApplied) return { ...result, warnings };
  // A dedicated controller has no report, and an older one stores the keys as ordinary configs.
  if (await readMirrorSettings(mirror) === null) {
    throw new KafkaError(
      "REQUEST_TIMED_OUT",
      "The mirror's settings have not taken effect. If a controller runs an older version, run " +
        '"takhin mirror stop", upgrade it, and start the mirror again.',
    );
  }
  const message = 'not all mirror topics exist yet; run "takhin mirror status" to see why';
  return { ...result, warnings: [...warnings, { resource: "topics", message }] };
}

/** Returns the source's address, or null if there was no mirror. Throws like `deleteMirrorSettings`. */
export async function stopMirror(mirror: ClusterClient): Promise<string | null> {
  const settings = await readMirrorSettings(mirror);
  // The broker's metadata may lag, so the controller is called regardless.
  await mirror.withRetries(() => deleteMirrorSettings(mirror));
  await awaitBrokers(mirror, async (broker) => await readMirrorSettings(broker) === null);
  return settings?.source ?? null;
}
