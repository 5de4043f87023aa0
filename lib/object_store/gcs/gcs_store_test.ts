/** Tests the store of Google Cloud Storage against fake-gcs-server, which checks no credentials. */
import { EMULATORS, emulatorTest } from "../../../tests/support/emulators/emulators.ts";
import { assertMisconfigured, STORE_CASES, type StoreFixture } from "../testing/store_suite.ts";
import type { RequestObserver } from "../object_store.ts";
import { GcsStore } from "./gcs_store.ts";

const PAGE_ITEMS_MAX = 10;

emulatorTest(EMULATORS.gcs, "GCS store on fake-gcs-server", async (test) => {
  await using server = await EMULATORS.gcs.start();
  using stack = new DisposableStack();
  const connect = (bucket: string, prefix: string, observer?: RequestObserver) => {
    const options = { env: (name: string) => server.env[name], pageItemsMax: PAGE_ITEMS_MAX };
    const location = { bucket, prefix, endpoint: server.endpoint };
    const store = new GcsStore(location, { ...options, observer });
    return stack.adopt(store, () => store.close());
  };
  for (const [index, [name, run]] of Object.entries(STORE_CASES).entries()) {
    const fixture: StoreFixture = {
      connect: (observer) => connect(server.bucket, `case ${index}/store/`, observer),
      pageItemsMax: PAGE_ITEMS_MAX,
      hasAmbiguous404: true,
    };
    await test.step(name, () => run(fixture));
  }
  await test.step(
    "a missing bucket is named, and never looks like an empty store",
    () => assertMisconfigured(connect("absent", ""), "bucket absent does not exist"),
  );
});
