/** The HTTP services of a complete node. */
import { CONNECT } from "../../services/connect/mount.ts";
import { CONSOLE } from "../../services/console/mount.ts";
import type { HttpService } from "../../services/host.ts";
import { PROXY } from "../../services/proxy/mount.ts";
import { REGISTRY } from "../../services/registry/mount.ts";

export const HTTP_SERVICES: readonly HttpService[] = [CONSOLE, REGISTRY, PROXY, CONNECT];
