/** The connector operations that the routes load on first use. */
export { connectContext } from "../../../connect/core/context.ts";
export { create, patch, remove, restart, setOffsets, setState } from "./changes.ts";
export { connectorConfig, connectorDetails, connectorsPage, offsetsOf } from "./connectors.ts";
export { connectorKeys, connectorPlugins, validate } from "./plugins.ts";
