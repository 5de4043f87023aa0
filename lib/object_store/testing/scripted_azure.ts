/** An `AzureStore` whose account, Microsoft Entra ID and metadata service are scripted servers on loopback. */
import { AzureStore } from "../azure/azure_store.ts";
import { type Reply, reply, ScriptedServer } from "./scripted_server.ts";

export type Variables = Readonly<Record<string, string>>;

export const ACCOUNT_KEY = btoa("secret-account-key");
export const WITH_KEY: Variables = { AZURE_STORAGE_KEY: ACCOUNT_KEY };

export function azureError(status: number, code: string, details = ""): string {
  const body = `<?xml version="1.0"?><Error><Code>${code}</Code>${details}</Error>`;
  return reply(status, body, `x-ms-error-code: ${code}\r\n`);
}

export interface AzureScript {
  readonly variables?: Variables;
  readonly usesMetadataService?: boolean;
  readonly entraReplies?: Reply[];
  readonly metadataReplies?: Reply[];
}

export interface ScriptedAzure extends Disposable {
  readonly store: AzureStore;
  readonly account: ScriptedServer<AzureStore>;
  readonly entraRequests: readonly string[];
  readonly metadataRequests: readonly string[];
}

/** The store is `az://logs/cluster` in the account `main`. */
export function scriptedAzure(replies: Reply[], script: AzureScript = {}): ScriptedAzure {
  using servers = new DisposableStack();
  const tokenService = (replies: Reply[] = []) =>
    servers.use(new ScriptedServer(replies, () => ({ close() {} })));
  const entra = tokenService(script.entraReplies);
  const metadata = tokenService(script.metadataReplies);
  const variables: Variables = {
    ...script.variables ?? WITH_KEY,
    AZURE_AUTHORITY_HOST: `${entra.endpoint}/`,
    AZURE_POD_IDENTITY_AUTHORITY_HOST: metadata.endpoint,
  };
  const { usesMetadataService } = script;
  const account = servers.use(
    new ScriptedServer(replies, (origin, clock) =>
      new AzureStore(
        { endpoint: `${origin}/main`, bucket: "logs", prefix: "cluster/", usesMetadataService },
        { env: (name) => variables[name], clock },
      )),
  );
  const owned = servers.move();
  return {
    store: account.store,
    account,
    entraRequests: entra.requests,
    metadataRequests: metadata.requests,
    [Symbol.dispose]: () => owned.dispose(),
  };
}
