/** Steps that a client performs on a connection during and after authentication. */
import type { ClientConnection } from "../../../../peers/connection.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import { errorName } from "../../../../protocol/errors.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { SaslHandshake } from "../../../../protocol/messages/17_sasl_handshake.ts";
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import { SaslAuthenticate } from "../../../../protocol/messages/36_sasl_authenticate.ts";
import { CreateDelegationToken } from "../../../../protocol/messages/38_create_delegation_token.ts";
import { systemRandom } from "../../../../lib/random.ts";
import {
  authenticateClient,
  type SaslCredentials,
} from "../../../../security/sasl/client_authentication.ts";
import { SaslAuthenticationError } from "../../../../security/sasl/exchange.ts";
import { bytesOf } from "./sasl_messages.ts";

/** One client step. Returns a summary of the response. */
export type Step = (connection: ClientConnection) => Promise<Json>;

export const handshake = (mechanism: string, version = 1): Step => async (connection) => {
  const response = await connection.request(SaslHandshake, version, { mechanism });
  return [errorName(response.errorCode), ...response.mechanisms.toSorted()];
};

export const authenticate = (text: string, version = 2): Step => async (connection) => {
  const response = await connection.request(SaslAuthenticate, version, {
    authBytes: bytesOf(text),
  });
  const { errorCode, errorMessage, authBytes } = response;
  return [errorName(errorCode), errorMessage, authBytes.length > 0];
};

/** Runs a complete authentication. Returns whether the session expires, or the error message. */
export const authenticateWith = (credentials: SaslCredentials): Step => async (connection) => {
  try {
    return await authenticateClient(connection, credentials, systemRandom) > 0
      ? "session expires"
      : "session does not expire";
  } catch (error) {
    if (error instanceof SaslAuthenticationError) return error.message;
    throw error;
  }
};

export const getTopicCount: Step = async (connection) => {
  const { topics } = await connection.request(Metadata, 9, { topics: [] });
  return topics.length;
};

export const getApiVersions: Step = async (connection) => {
  const body = { clientSoftwareName: "compat", clientSoftwareVersion: "1" };
  return errorName((await connection.request(ApiVersions, 3, body)).errorCode);
};

/** Returns the authenticated principal by creating a delegation token and reading its owner. */
export const getPrincipal: Step = async (connection) => {
  const response = await connection.request(CreateDelegationToken, 3, {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    maxLifetimeMs: 1_000,
  });
  return [errorName(response.errorCode), response.principalType, response.principalName];
};

export const sleepStep = (ms: number): Step => () =>
  new Promise((resolve) => setTimeout(() => resolve("later"), ms));
