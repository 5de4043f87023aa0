/** `/config`, `/mode` and `/contexts`. */
import { deleteConfig, deleteMode, setConfig, setMode } from "../core/configuring.ts";
import { deleteContext } from "../core/deleting.ts";
import { invalidSubject, levelNotSet, modeNotSet } from "../core/errors.ts";
import {
  contextPrefix,
  DEFAULT_CONTEXT,
  isDefaultContext,
  isValidSubject,
  normalSubject,
} from "../core/subjects.ts";
import { changedConfigAnswer } from "./answers.ts";
import { readConfig, readMode } from "./bodies.ts";
import { placed } from "./place.ts";
import {
  answer,
  type Answering,
  isSet,
  paged,
  permit,
  type RegistryContext,
  type Routes,
} from "./routing.ts";

/** The subject or context whose settings are meant; null for the default context. */
function scopeIn(c: RegistryContext): string | null {
  const text = placed(c.req.param("subject") ?? "", c.env.prefix);
  return isDefaultContext(text) ? null : normalSubject(text);
}

/** The same for what is set. Throws `RegistryError`. */
function newScopeIn(c: RegistryContext): string | null {
  const text = placed(c.req.param("subject") ?? "", c.env.prefix);
  if (!isValidSubject(text, true)) throw invalidSubject(text);
  return scopeIn(c);
}

export function addSettingRoutes(app: Routes, service: Answering): void {
  const { reads } = service;

  const getConfig = reads(({ state }, c) => {
    const scope = scopeIn(c);
    const config = isSet(c, "defaultToGlobal") ? state.config(scope) : state.ownConfig(scope);
    if (config === null) throw levelNotSet(scope!);
    return config;
  });
  const putConfig = async (c: RegistryContext) => {
    await permit(service, c, "AlterConfigs");
    const [change, scope] = [await readConfig(c.req.raw), newScopeIn(c)];
    return answer(
      c,
      changedConfigAnswer(await service.change(c, ({ state }) => setConfig(state, scope, change))),
    );
  };
  const dropConfig = async (c: RegistryContext) => {
    await permit(service, c, "AlterConfigs");
    const scope = scopeIn(c);
    return answer(c, await service.change(c, ({ state }) => deleteConfig(state, scope)));
  };

  const getMode = reads(({ state }, c) => {
    const scope = scopeIn(c);
    const mode = isSet(c, "defaultToGlobal") ? state.mode(scope) : state.ownMode(scope);
    if (mode === null) throw modeNotSet(scope!);
    return { mode };
  });
  const putMode = async (c: RegistryContext) => {
    await permit(service, c, "AlterConfigs");
    const [{ mode, text }, scope] = [await readMode(c.req.raw), newScopeIn(c)];
    await service.change(c, ({ state }) => setMode(state, scope, mode, isSet(c, "force")));
    return answer(c, { mode: text });
  };
  const dropMode = async (c: RegistryContext) => {
    await permit(service, c, "AlterConfigs");
    const [scope, recursive] = [scopeIn(c), isSet(c, "recursive")];
    const mode = await service.change(c, ({ state }) => deleteMode(state, scope, recursive));
    return answer(c, mode === null ? {} : { mode });
  };

  for (const path of ["", "/:subject"]) {
    app.get(`/config${path}`, getConfig).put(`/config${path}`, putConfig).delete(
      `/config${path}`,
      dropConfig,
    );
    app.get(`/mode${path}`, getMode).put(`/mode${path}`, putMode).delete(`/mode${path}`, dropMode);
  }

  app.get(
    "/contexts",
    reads(({ state }, c) => {
      const prefix = c.req.query("contextPrefix") ?? "";
      const contexts = [DEFAULT_CONTEXT, ...state.namedContexts];
      return paged(c, contexts.filter((context) => context.startsWith(prefix)));
    }),
  );

  app.delete("/contexts/:context", async (c) => {
    await permit(service, c, "Delete");
    const scope = contextPrefix(c.req.param("context"));
    await service.change(c, ({ state }) => deleteContext(state, scope));
    return c.body(null, 204);
  });
}
