/** A test controller with a mirror, which is changed through the same operation as in a node. */
import { MIRROR_CHANGE, MIRROR_SETTING_KEYS } from "../../config/mirror/keys.ts";
import type { MirrorAction, MirrorSettings, MirrorTopic } from "../../config/mirror/model.ts";
import { encodeMirrorSettings, splitValue } from "../../config/mirror/stored_values.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import { DeleteTopicsRequest } from "../../protocol/messages/20_delete_topics.ts";
import type { SourceAcl } from "../../security/mirrored_acls.ts";
import { createAcls, deleteAcls } from "../controller/acls.ts";
import type { ConfigResource, ResourceChange } from "../controller/configs.ts";
import { deleteTopics } from "../controller/delete_topics.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { mirrorTopicOf } from "../image/mirror_topics.ts";
import { alterWithMirror } from "../mirror/alter_mirror.ts";
import { mirrorTopicRecords, newMirrorTopic } from "../mirror/state_records.ts";
import { requestOf, TestController } from "./test_controller.ts";

export type Edits = readonly (readonly [name: string, value: string | null])[];

export const MIRROR_SETTINGS: MirrorSettings = {
  source: "source.invalid:9092",
  sourceClusterId: "source",
  include: null,
  exclude: null,
  copiesAcls: true,
  throttleBytesPerSecond: null,
};

export const CLUSTER_WIDE: ConfigResource = { type: ConfigResourceType.BROKER, name: "" };
export const onTopic = (name: string): ConfigResource => ({ type: ConfigResourceType.TOPIC, name });

export function resourceChange(resource: ConfigResource, edits: Edits): ResourceChange {
  return {
    resource,
    operations: new Map(
      edits.map(([name, set]) => [name, set === null ? { delete: true } : { set }]),
    ),
  };
}

export class MirrorController extends TestController {
  constructor() {
    super();
    this.alter(CLUSTER_WIDE, encodeMirrorSettings(MIRROR_SETTINGS));
  }

  alter(resource: ConfigResource, edits: Edits, operation = alterWithMirror): ErrorName {
    const [result] = this.submit((context) =>
      operation([resourceChange(resource, edits)], context)
    );
    return errorName(result.errorCode);
  }

  addMirrorTopic(name: string, partitions = 1, fields: Partial<MirrorTopic> = {}): void {
    this.createTopic(name, Array(partitions).fill([1]), { "retention.ms": "5" });
    const topic = newMirrorTopic(this.image, {
      ...MIRROR_SETTINGS,
      sourceTopicId: null,
      baseEpoch: 0,
    });
    this.apply(mirrorTopicRecords(this.image, name, { ...topic, ...fields }));
  }

  stopMirror(): ErrorName {
    return this.alter(CLUSTER_WIDE, MIRROR_SETTING_KEYS.map((key) => [key, null]));
  }

  deleteTopic(name: string): void {
    const request = requestOf(DeleteTopicsRequest, { topics: [{ name }] });
    this.submit((context) => deleteTopics(request, context));
  }

  createAcl(acl: SourceAcl): ErrorName {
    const creations = [{ ...acl, resourcePatternType: acl.patternType }];
    const { results } = this.submit((context) => createAcls({ creations }, context));
    return errorName(results![0].errorCode!);
  }

  deleteAcl(acl: SourceAcl): ErrorName {
    const filters = [{
      ...acl,
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: acl.resourceName,
      patternTypeFilter: acl.patternType,
      principalFilter: acl.principal,
      hostFilter: acl.host,
    }];
    const { filterResults } = this.submit((context) => deleteAcls({ filters }, context));
    return errorName(filterResults![0].errorCode!);
  }

  stateOf(name: string): MirrorTopic {
    return mirrorTopicOf(this.image, name)!;
  }

  editsFor(name: string, action: MirrorAction, revision = this.stateOf(name).revision): Edits {
    return splitValue(MIRROR_CHANGE, JSON.stringify({ revision, action }));
  }

  change(name: string, action: MirrorAction, revision?: number): ErrorName {
    return this.alter(onTopic(name), this.editsFor(name, action, revision));
  }
}
