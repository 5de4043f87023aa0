/** One instance of the application: `instance.ts BOOTSTRAP_SERVERS NAME [STATE_DIRECTORY]`. SIGTERM stops it. */
import { bankTopology, SESSION_TIMEOUT_MS } from "./topology.ts";

const [bootstrapServers, clientId, stateDirectory] = Deno.args;
const log = (message: string) => console.log(`${new Date().toISOString()} ${message}`);

log("starting");
const application = await bankTopology().start({
  bootstrapServers,
  clientId,
  stateDirectory,
  sessionTimeout: SESSION_TIMEOUT_MS,
  logger: { info: log, warn: log },
});
const stop = () => void application.stop();
Deno.addSignalListener("SIGTERM", stop);
log("started");
await application.finished;
Deno.removeSignalListener("SIGTERM", stop);
log(`stopped: ${JSON.stringify(application.metrics())}`);
