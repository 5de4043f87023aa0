/** Like `start_broker.ts`, for a complete node: the Kafka protocol and the HTTP services. */
import "./startup/preload.ts";

export { launchNode as startNode, type StartOptions } from "./startup/launch_node.ts";
