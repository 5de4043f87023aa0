/** The connector operations that the routes load on first use. */
export { connectContext } from "../../../connect/core/context.ts";
export { create, patch, remove, restart, setOffsets, setState, snapshot } from "./changes.ts";
export {
  connectorConfig,
  connectorDetails,
  connectorsPage,
  offsetsOf,
  snapshotsOf,
} from "./connectors.ts";
export { connectorKeys, connectorPlugins, validate } from "./plugins.ts";
