/** Guarantees that a read-only cluster changes nothing in the store, whatever its credentials allow. */
import { StoreError } from "../../lib/object_store/object_store.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";

export function readOnlyIo(io: RemoteIo): RemoteIo {
  const reject = (operation: string) => () => {
    const message = `cannot ${operation}, because takhin.remote.read.only is set`;
    return Promise.reject(new StoreError("misconfigured", message));
  };
  return {
    get: io.get.bind(io),
    list: io.list.bind(io),
    download: io.download.bind(io),
    readChunk: io.readChunk.bind(io),
    readFooter: io.readFooter.bind(io),
    close: io.close.bind(io),
    put: reject("write an object"),
    delete: reject("delete objects"),
    probe: reject("test conditional writes"),
    upload: reject("upload records"),
  };
}
