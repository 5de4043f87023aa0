/**
 * API 44, IncrementalAlterConfigs: sets, deletes, appends to or subtracts from individual configs
 * (KIP-339, KIP-412).
 */
import {
  incrementalAlterConfigs as decideChanges,
  isMirrorChange,
} from "../../cluster/controller/configs.ts";
import { ConfigResourceType, configsOf } from "../../cluster/image/metadata_image.ts";
import {
  IncrementalAlterConfigs,
  type IncrementalAlterConfigsRequest,
} from "../../protocol/messages/44_incremental_alter_configs.ts";
import { loadMirrorRules } from "../configs/mirror_configs.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { allFailed, alterResources, checkKeys, requireStoredType } from "../configs/alter.ts";
import { isAddressedBroker, requireThisNode } from "../configs/node_name.ts";
import {
  applicableValues,
  checkBrokerChange,
  rejectDuplicateElements,
  valuesAfter,
} from "../configs/broker_changes.ts";
import { alterLoggers } from "../configs/loggers.ts";
import { operationOf, OperationType } from "../configs/operations.ts";
import { forward } from "../dispatch/forwarding.ts";

type Resource = IncrementalAlterConfigsRequest["resources"][number];

function preprocess(resource: Resource, validateOnly: boolean, context: RequestContext) {
  const { services } = context;
  const { resourceType: type, resourceName: name, configs } = resource;
  checkKeys(resource, (i) => configs[i].configOperation === OperationType.DELETE);
  if (type === ConfigResourceType.BROKER_LOGGER) {
    requireThisNode(name, services);
    alterLoggers(configs, validateOnly, services.logAreas);
    return null;
  }
  const isBroker = type === ConfigResourceType.BROKER;
  if (!isBroker) requireStoredType(type);
  const operations = new Map(
    configs.map(({ name, configOperation, value }) => [name, operationOf(configOperation, value)]),
  );
  if (isBroker && isAddressedBroker(name, context)) {
    const stored = configsOf(services.image, type, name);
    const values = valuesAfter(applicableValues(stored, name !== ""), operations);
    checkBrokerChange(values, name !== "", services.config);
    rejectDuplicateElements(values, operations.keys());
  }
  return { resource: { type, name }, operations };
}

export const incrementalAlterConfigs = apiHandler({
  api: IncrementalAlterConfigs,
  forwards: "rest",
  async handle({ resources, validateOnly }, context) {
    const { services } = context;
    const responses = await alterResources(
      resources,
      (resource) => preprocess(resource, validateOnly, context),
      {
        decide: async (changes) => {
          const decide = changes.some(isMirrorChange)
            ? (await loadMirrorRules()).alterWithMirror
            : decideChanges;
          return await services.controller.submit(function* (controllerContext) {
            const result = yield* decide(changes, controllerContext);
            return validateOnly ? { ...result, records: [] } : result;
          });
        },
        forward: (rest) =>
          forward(IncrementalAlterConfigs, { resources: rest, validateOnly }, context),
      },
      context,
    );
    return { responses };
  },
  failed({ code, message }, { resources }) {
    return { responses: allFailed(resources, code, message) };
  },
});
