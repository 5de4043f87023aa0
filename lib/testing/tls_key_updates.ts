/** A TLS 1.3 client that sends key updates and padding, which the product's client never does. */
import type { Socket } from "../net/sockets.ts";
import { systemLibrary } from "../os/system_library.ts";
import { libssl, LIBSSL_PATHS } from "../tls/libssl.ts";
import type { OpensslSocket } from "../tls/openssl_tls.ts";
import { opensslTlsClient } from "../tls/tls_client.ts";

const SYMBOLS = {
  SSL_key_update: { parameters: ["pointer", "i32"], result: "i32" },
  SSL_set_block_padding: { parameters: ["pointer", "usize"], result: "i32" },
} as const;
const extra = systemLibrary(LIBSSL_PATHS, (path) => Deno.dlopen(path, SYMBOLS).symbols)();
const library = libssl();
const connect = library && opensslTlsClient(library);

const SETTINGS = { authorities: null, identity: null, checksHost: false, skipsVerification: true };

export interface KeyUpdatingClient {
  readonly socket: Socket;
  /** Queues key updates, and then `data`. */
  queue(updates: number, data: Uint8Array<ArrayBuffer>): void;
  flush(): Promise<void>;
}

/** Pads each record to a multiple of `blockBytes`. */
export async function keyUpdatingClient(plain: Socket, blockBytes = 0): Promise<KeyUpdatingClient> {
  if (!extra || !library || !connect) throw new Error("key updates require OpenSSL 3");
  const socket = await connect(plain, "localhost", SETTINGS) as OpensslSocket;
  extra.SSL_set_block_padding(socket["ssl"], BigInt(blockBytes));
  return {
    socket,
    queue(updates, data) {
      const ssl = socket["ssl"];
      for (let i = 0; i < updates; i++) {
        // Every other update requests one from the server.
        const isSent = extra.SSL_key_update(ssl, i % 2) === 1 &&
          library.SSL_do_handshake(ssl) === 1;
        if (!isSent) throw new Error("failed to update the key");
      }
      if (library.SSL_write(ssl, data, data.length) <= 0) throw new Error("failed to write");
    },
    flush: () => socket["flush"](),
  };
}
