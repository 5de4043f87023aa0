/** API 33, AlterConfigs: replaces all configs of a resource; superseded by API 44 (KIP-133). */
import { legacyAlterConfigs } from "../../cluster/controller/configs.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { AlterConfigs } from "../../protocol/messages/33_alter_configs.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { allFailed, alterResources, checkKeys, requireStoredType } from "../configs/alter.ts";
import { isAddressedBroker } from "../configs/node_name.ts";
import { checkBrokerChange, rejectDuplicateElements } from "../configs/broker_changes.ts";
import { forward } from "../dispatch/forwarding.ts";

export const alterConfigs = apiHandler({
  api: AlterConfigs,
  forwards: "rest",
  async handle({ resources, validateOnly }, context) {
    const { services } = context;
    const { config, controller } = services;
    const responses = await alterResources(
      resources,
      (resource) => {
        checkKeys(resource, () => false);
        const { resourceType: type, resourceName: name, configs } = resource;
        if (type === ConfigResourceType.BROKER) {
          if (isAddressedBroker(name, context)) {
            const values = new Map(configs.map(({ name, value }) => [name, value!]));
            checkBrokerChange(values, name !== "", config);
            rejectDuplicateElements(values, values.keys());
          }
        } else requireStoredType(type);
        const operations = new Map(configs.map(({ name, value }) => [name, { set: value! }]));
        return { resource: { type, name }, operations };
      },
      {
        decide: (changes) =>
          controller.submit(function* (controllerContext) {
            const result = yield* legacyAlterConfigs(changes, controllerContext);
            return validateOnly ? { ...result, records: [] } : result;
          }),
        replacesAll: true,
        forward: (rest) => forward(AlterConfigs, { resources: rest, validateOnly }, context),
      },
      context,
    );
    return { responses };
  },
  failed({ code, message }, { resources }) {
    return { responses: allFailed(resources, code, message) };
  },
});
