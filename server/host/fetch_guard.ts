/**
 * Checks the reads of HTTP and gRPC callers. Every route gets its records through a connection that is checked
 * here, whichever broker leads the partition, so a route that does not apply `takhin.mask.fields` cannot read a
 * masked topic (ADR 19).
 */
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { appliesToTopic, type Mask, masksForRole } from "../../config/mask_fields.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import type { Api, Draft } from "../../protocol/schema/schema.ts";
import { HttpAudit } from "../audit/http_audit.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import { maskSourcesOf } from "../../cluster/image/mask_sources.ts";
import { withCopies } from "../../config/topic/mask_sources.ts";
import { MASK_SOURCES } from "../../protocol/derived_topic.ts";
import { AlterConfigs } from "../../protocol/messages/33_alter_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import type { Caller } from "../../services/host/caller.ts";
import { ReadDeniedError } from "../../services/host/read_denied.ts";

export interface FetchGuardOptions {
  readonly services: Services;
  readonly caller: Caller;
  /** True only for code that masks every record before it leaves the node, and for exempt connectors. */
  readonly appliesMasks: boolean;
}

/** Returns an empty name for the zero ID. */
function nameOf(image: Services["image"], topicId: string): string {
  const name = topicId === ZERO_UUID ? "" : image.topicsById.get(topicId)?.name;
  // The leader may know a topic that this node's metadata does not have yet.
  if (name === undefined) throw new KafkaError("UNKNOWN_TOPIC_ID");
  return name;
}

function masksOf({ services: { config, image }, caller }: FetchGuardOptions): readonly Mask[] {
  return withCopies(masksForRole(config, caller.role), () => maskSourcesOf(image));
}

/** Whether the guard denies reads of a topic. */
export function isMasked(options: FetchGuardOptions, topic: string): boolean {
  return !options.appliesMasks && masksOf(options).some((mask) => appliesToTopic(mask, topic));
}

export class FetchGuard {
  constructor(private readonly options: FetchGuardOptions) {}

  /** Throws `KafkaError` if the request could bypass masking. */
  check({ key }: Api, body: object): void {
    if (!this.options.appliesMasks && (key === Fetch.key || key === ShareFetch.key)) {
      this.requireUnmasked(body as Draft<typeof Fetch.request>);
    }
    if (key === AlterConfigs.key || key === IncrementalAlterConfigs.key) {
      this.protectMaskSources(body as Draft<typeof AlterConfigs.request>, key === AlterConfigs.key);
    }
    if (key === Produce.key) this.denySchemaTopicWrites(body as Draft<typeof Produce.request>);
  }

  /** A share session also returns records of topics that earlier requests named. Throws like `check`. */
  checkShareResponse(response: object): void {
    const { responses: topics } = response as Draft<typeof ShareFetch.response>;
    if (this.options.appliesMasks) return;
    this.requireUnmasked({ topics: topics?.map(({ topicId }) => ({ topicId })) });
  }

  private requireUnmasked(request: Draft<typeof Fetch.request>): void {
    const { services: { image } } = this.options;
    const masks = masksOf(this.options);
    if (masks.length === 0) return;
    // A session returns records of topics that the request does not name.
    if ((request.sessionId ?? 0) !== 0) {
      throw new ReadDeniedError(
        "Fetch sessions are not available while takhin.mask.fields is set.",
      );
    }
    // The version decides whether the name or the ID is sent, so both are checked.
    for (const { topic = "", topicId = ZERO_UUID } of request.topics ?? []) {
      for (const name of [topic, nameOf(image, topicId)]) {
        if (name !== "" && masks.some((mask) => appliesToTopic(mask, name))) {
          this.logDenial("Fetch", "READ", name);
          throw ReadDeniedError.masked(`Topic ${name}`);
        }
      }
    }
  }

  /** A record in the registry's topic can replace a schema, and so rename a masked field. */
  private denySchemaTopicWrites({ topicData = [] }: Draft<typeof Produce.request>): void {
    const { services: { config, image }, caller } = this.options;
    if (masksForRole(config, caller.role).length === 0) return;
    const names = topicData.flatMap((
      { name = "", topicId = ZERO_UUID },
    ) => [name, nameOf(image, topicId)]);
    if (!names.includes(SCHEMAS_TOPIC)) return;
    this.logDenial("Produce", "WRITE", SCHEMAS_TOPIC);
    throw new ReadDeniedError(
      `Writing to ${SCHEMAS_TOPIC} could bypass takhin.mask.fields. Use the schema registry's API, ` +
        "or a role that takhin.mask.exempt.role exempts.",
    );
  }

  private protectMaskSources(
    { resources = [] }: Draft<typeof AlterConfigs.request>,
    replacesAll: boolean,
  ): void {
    const { services: { config, image }, caller } = this.options;
    if (masksForRole(config, caller.role).length === 0) return;
    for (const { resourceName = "", configs = [] } of resources) {
      const isChanged = configs.some(({ name }) => name === MASK_SOURCES) ||
        (replacesAll && maskSourcesOf(image).has(resourceName));
      if (!isChanged) continue;
      this.logDenial("AlterConfigs", "ALTER_CONFIGS", resourceName);
      throw new ReadDeniedError(
        `Changing ${MASK_SOURCES} could bypass takhin.mask.fields. Use \`takhin topic alter\`.`,
      );
    }
  }

  private logDenial(request: string, operation: string, topic: string): void {
    const { services, caller } = this.options;
    const resource = `Topic:${topic}`;
    new HttpAudit(services, caller)
      .denied(request, { operation, resource, rule: "takhin.mask.fields" });
  }
}
