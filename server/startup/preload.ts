/** Importing this file loads every `LazyModule` of a node. */
import * as gate from "../../broker/authentication/authentication_gate.ts";
import { saslModule } from "../../broker/authentication/listener_mechanisms.ts";
import * as tls from "../../broker/authentication/node_tls.ts";
import { securePeersModule } from "../../broker/authentication/peer_security.ts";
import * as securePeers from "../../broker/authentication/secure_peers.ts";
import "../../broker/dispatch/preload_handlers.ts";
import * as shareAdmin from "../../client/admin/share_groups.ts";
import * as sasl from "../../security/sasl/mechanisms.ts";
import * as inProcessCleaning from "../../storage/cleaner/cleaning_in_process.ts";
import * as auditTopic from "../audit/audit_topic.ts";
import "../host/preload_callers.ts";
import * as http2 from "../http/http2_server.ts";
import { http2Module } from "../http/node_http.ts";
import { scrapesModule } from "../monitoring/routes.ts";
import * as scrapes from "../monitoring/scrapes.ts";
import { auditTopicModule, gateModule, tlsModule } from "../node_security.ts";
import { shareAdminModule } from "../node_services.ts";
import { inProcessCleaningModule } from "../node_storage.ts";

auditTopicModule.provide(auditTopic);
gateModule.provide(gate);
http2Module.provide(http2);
inProcessCleaningModule.provide(inProcessCleaning);
saslModule.provide(sasl);
scrapesModule.provide(scrapes);
securePeersModule.provide(securePeers);
shareAdminModule.provide(shareAdmin);
tlsModule.provide(tls);
