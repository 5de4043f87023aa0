/** Opens idle connections. */
import { encodeFrame } from "../../../peers/frames.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { RawConnection } from "./raw_connection.ts";
import type { IdleSpec } from "./spec.ts";

const API_VERSIONS_VERSION = 3;

/**
 * Limits concurrent connection attempts. If the listen backlog overflows, TCP retries only after
 * one second.
 */
const CONCURRENT_CONNECTS_MAX = 50;

/** The connections stay open until this process exits. */
export async function openIdle(
  { port, connections }: IdleSpec,
): Promise<RawConnection[]> {
  const writer = new Writer();
  encodeFrame(ApiVersions, API_VERSIONS_VERSION, { correlationId: 0, clientId: "idle" }, {
    clientSoftwareName: "takhin-bench",
    clientSoftwareVersion: "1",
  }, writer);
  const apiVersionsRequest = writer.finish();
  const open: RawConnection[] = [];
  const openSome = async () => {
    for (let left = connections / CONCURRENT_CONNECTS_MAX; left > 0; left--) {
      const connection = await RawConnection.connect(port);
      open.push(connection);
      await connection.send(apiVersionsRequest);
      await connection.receive();
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_CONNECTS_MAX }, openSome));
  return open;
}
