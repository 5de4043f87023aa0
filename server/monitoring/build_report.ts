/** Identifies this node's build to the other brokers. */
import { COMMIT } from "../../lib/commit.ts";
import { VERSION } from "../../lib/version.ts";
import type { Reports } from "../../services/host.ts";

export const BUILD_REPORT: Reports["build"] = { version: VERSION, commit: COMMIT };
