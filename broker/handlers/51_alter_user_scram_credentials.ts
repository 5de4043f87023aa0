/** API 51, AlterUserScramCredentials: handled by the controller (KIP-554). */
import { mapInSteps, setInSteps } from "../../lib/async/steps.ts";
import { alterScramCredentials } from "../../cluster/controller/scram_credentials.ts";
import { errorMessage } from "../../protocol/errors.ts";
import { AlterUserScramCredentials } from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const alterUserScramCredentials = apiHandler({
  api: AlterUserScramCredentials,
  forwards: "all",
  handle: (request, { services }) =>
    services.controller.submit((context) => alterScramCredentials(request, context)),
  *failedInSteps({ code, message }, { deletions, upsertions }) {
    const users = yield* setInSteps([...deletions, ...upsertions].map(({ name }) => name));
    const error = { errorCode: code, errorMessage: message ?? errorMessage(code) };
    return { results: yield* mapInSteps(users, (user) => ({ user, ...error })) };
  },
});
