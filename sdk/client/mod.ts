/** The entry point of `takhin/client`. `api.d.ts` has its documentation and its published types. */
export { codec } from "../codecs/codecs.ts";
export { schemaRegistry } from "../codecs/registry/schema_registry.ts";
export { topic } from "../codecs/topic.ts";
export { Admin } from "./admin/admin.ts";
export { Consumer } from "./consumer/consumer.ts";
export { ClientError, RecordError } from "./errors.ts";
export { Producer } from "./producer/producer.ts";
export type * from "./api.d.ts";
