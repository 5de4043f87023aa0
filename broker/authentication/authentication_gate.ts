/**
 * Intercepts the requests of a SASL connection. Frames go to the authenticator until it succeeds,
 * and to the request handlers afterward. The state machine is in security/; this file implements
 * the wire format (KIP-43, KIP-152, KIP-368).
 */
import type { Clock } from "../../lib/async/clock.ts";
import { decode } from "../../protocol/codec/codec.ts";
import { DecodeError, Reader } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { RequestHeader } from "../../protocol/headers.ts";
import {
  SaslHandshake,
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from "../../protocol/messages/17_sasl_handshake.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import {
  SaslAuthenticate,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from "../../protocol/messages/36_sasl_authenticate.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import {
  type SaslMechanism,
  SaslServerAuthenticator,
  type Session,
} from "../../security/sasl_server_authenticator.ts";
import { redactSecrets } from "../../security/redact.ts";
import { IllegalSaslStateError, SaslAuthenticationError } from "../../security/sasl/exchange.ts";
import type { Client } from "../network/client.ts";
import {
  CloseConnectionError,
  type Outcome,
  type RequestProcessor,
} from "../network/connection.ts";
import type { OutgoingResponse } from "../network/response.ts";
import { decodeOrdinary, requestReader } from "../dispatch/request_decoding.ts";
import type { AuthenticationLog } from "./authentication_log.ts";

export interface AuthenticationGateOptions {
  readonly mechanisms: ReadonlyMap<string, SaslMechanism>;
  /** The maximum frame size before authentication (`sasl.server.max.receive.size`). */
  readonly requestBytesMax: number;
  /** Handles requests that are not part of authentication. */
  readonly process: RequestProcessor;
  /** Builds an error response without handling the request. */
  readonly reject: RejectRequest;
  /** The delay before a failed authentication gets its response. */
  readonly failureDelayMs: () => number;
  readonly clock: Clock;
  readonly log: AuthenticationLog;
  /** Called after each authentication and re-authentication. */
  readonly onSession: (session: Session) => void;
}

const REQUEST_BYTES_KEY = "sasl.server.max.receive.size";

/** Builds the API-specific error response for a request, without handling it. */
export type RejectRequest = (
  frame: Uint8Array,
  start: number,
  end: number,
  client: Client,
  code: number,
) => OutgoingResponse;

/** A request header, and a reader for the rest of the frame. */
interface Request {
  readonly key: number;
  readonly version: number;
  readonly correlationId: number;
  readonly reader: Reader;
}

/** Bounds the tagged fields of a SASL request. */
const REQUEST_PARTS_MAX = 1_000;

const API_VERSIONS = parseVersions(ApiVersions.request.versions);
const HANDSHAKE = parseVersions(SaslHandshakeRequest.versions);
const AUTHENTICATE = parseVersions(SaslAuthenticateRequest.versions);

const keyOf = (frame: Uint8Array, start: number) => (frame[start] << 8) | frame[start + 1];

export class AuthenticationGate {
  private readonly authenticator: SaslServerAuthenticator;
  /**
   * Whether SASL tokens are wrapped in SaslAuthenticate requests. After SaslHandshake v0 they are
   * raw.
   */
  private hasHeaders = true;
  /** The request limits to restore after authentication. */
  private readonly authenticatedLimits: {
    readonly requestBytesMax: number;
    readonly requestBytesKey: string;
  };

  constructor(
    private readonly options: AuthenticationGateOptions,
    private readonly client: Client,
  ) {
    const { mechanisms, clock, requestBytesMax } = options;
    this.authenticator = new SaslServerAuthenticator(mechanisms, clock);
    this.authenticatedLimits = {
      requestBytesMax: client.requestBytesMax,
      requestBytesKey: client.requestBytesKey,
    };
    client.requestBytesMax = requestBytesMax;
    client.requestBytesKey = REQUEST_BYTES_KEY;
  }

  /** The connection's request processor. */
  readonly process: RequestProcessor = (frame, start, end, client) => {
    if (this.authenticator.session === null) return this.beforeSession(frame, start, end);
    if (end - start >= 2 && keyOf(frame, start) === SaslHandshake.key) {
      const response = this.reauthenticate(frame, start, end);
      if (response !== null) return response;
    }
    if (this.authenticator.isExpired) {
      throw new CloseConnectionError(
        "the SASL session expired and the client did not re-authenticate",
      );
    }
    return this.options.process(frame, start, end, client);
  };

  private beforeSession(
    frame: Uint8Array,
    start: number,
    end: number,
  ): Outcome | Promise<Outcome> {
    try {
      if (this.authenticator.isExchanging) {
        this.authenticator.requireExchange();
        return this.hasHeaders
          ? this.authenticate(frame, start, end)
          : this.handleRawToken(frame.slice(start, end));
      }
      const request = readRequest(frame, start, end);
      if (request.key === ApiVersions.key) return this.handleApiVersions(frame, start, end);
      if (request.key === SaslHandshake.key) return this.handshake(request)!;
      throw new CloseConnectionError(
        `unexpected request with API key ${request.key} before SASL authentication`,
      );
    } catch (error) {
      throw this.toCloseError(error);
    }
  }

  private toCloseError(error: unknown): unknown {
    const isExpected = error instanceof IllegalSaslStateError || error instanceof DecodeError;
    return isExpected
      ? new CloseConnectionError(`authentication failed: ${redactSecrets(error.message)}`)
      : error;
  }

  private handleApiVersions(frame: Uint8Array, start: number, end: number): Outcome {
    // A large request would be decoded incrementally, which is too much work for an unauthenticated client.
    const version = (frame[start + 2] << 8) | frame[start + 3];
    const isKnown = version >= API_VERSIONS.min && version <= API_VERSIONS.max;
    if (
      isKnown && decodeOrdinary(ApiVersions, version, requestReader(frame, start, end)) === null
    ) {
      throw new CloseConnectionError("ApiVersions request is too large before authentication");
    }
    const outcome = this.options.process(frame, start, end, this.client) as OutgoingResponse;
    const { errorCode = ErrorCode.NONE } = outcome.body as { errorCode?: number };
    this.authenticator.onApiVersions(errorCode === ErrorCode.NONE);
    return outcome;
  }

  /** Starts re-authentication (KIP-368), or returns null if it is not allowed now. */
  private reauthenticate(
    frame: Uint8Array,
    start: number,
    end: number,
  ): Outcome | Promise<Outcome> | null {
    try {
      return this.handshake(readRequest(frame, start, end));
    } catch (error) {
      throw this.toCloseError(error);
    }
  }

  private handshake(request: Request): Outcome | Promise<Outcome> | null {
    const { version, reader } = request;
    requireVersion(version, HANDSHAKE, "SaslHandshake");
    const { mechanism } = decode(SaslHandshake.request, version, reader);
    const result = this.authenticator.handshake(mechanism);
    if (result === "not allowed") return null;
    this.hasHeaders = version > 0;
    const mechanisms = [...this.options.mechanisms.keys()];
    const response = (errorCode: number): OutgoingResponse => ({
      message: SaslHandshakeResponse as Message,
      version,
      headerVersion: 0,
      correlationId: request.correlationId,
      body: { errorCode, mechanisms } as Draft<Message>,
    });
    if (result === "started") return response(ErrorCode.NONE);
    const reason = `SASL mechanism ${redactSecrets(mechanism)} is not enabled`;
    return this.fail(reason, response(ErrorCode.UNSUPPORTED_SASL_MECHANISM));
  }

  private authenticate(
    frame: Uint8Array,
    start: number,
    end: number,
  ): Promise<Outcome> {
    const { key, version, correlationId, reader } = readRequest(frame, start, end);
    if (key !== SaslAuthenticate.key) {
      const code = ErrorCode.ILLEGAL_SASL_STATE;
      const response = this.options.reject(frame, start, end, this.client, code);
      return this.fail(
        `unexpected request with API key ${key} during SASL authentication`,
        response,
      );
    }
    requireVersion(version, AUTHENTICATE, "SaslAuthenticate");
    const { authBytes } = decode(SaslAuthenticate.request, version, reader);
    const response = (body: Draft<typeof SaslAuthenticateResponse>): OutgoingResponse => ({
      message: SaslAuthenticateResponse as Message,
      version,
      headerVersion: isFlexible(SaslAuthenticateResponse, version) ? 1 : 0,
      correlationId,
      body: body as Draft<Message>,
    });
    return this.evaluateToken(authBytes.slice()).then(
      ({ bytes, sessionMs }) => response({ authBytes: bytes, sessionLifetimeMs: sessionMs }),
      (error) => {
        if (!(error instanceof SaslAuthenticationError)) throw error;
        const errorMessage = error.clientMessage ?? this.authenticator.failureMessage;
        const errorCode = ErrorCode.SASL_AUTHENTICATION_FAILED;
        return this.fail(error.message, response({ errorCode, errorMessage }));
      },
    );
  }

  private async handleRawToken(token: Uint8Array): Promise<Outcome> {
    try {
      const { bytes } = await this.evaluateToken(token);
      return {
        message: SaslAuthenticateResponse as Message,
        version: 0,
        headerVersion: 0,
        correlationId: 0,
        body: {},
        token: bytes,
      };
    } catch (error) {
      if (!(error instanceof SaslAuthenticationError)) throw error;
      await this.fail(error.message, null);
      throw new CloseConnectionError("authentication failed");
    }
  }

  /** Evaluates a SASL token, and sets the client's principal if authentication is complete. */
  private async evaluateToken(token: Uint8Array) {
    try {
      const reply = await this.authenticator.token(token);
      const { session } = this.authenticator;
      if (session !== null) {
        Object.assign(this.client, this.authenticatedLimits);
        this.client.identify(session.principal);
        this.options.log.recordSuccess(this.client, session.mechanism);
        this.options.onSession(session);
      }
      return reply;
    } catch (error) {
      throw this.toCloseError(error);
    }
  }

  /**
   * Logs a failure and delays its response to slow down password guessing. The connection closes
   * after the response.
   */
  private fail<Response extends OutgoingResponse | null>(
    reason: string,
    response: Response,
  ): Promise<Response> {
    this.options.log.recordFailure(this.client, this.authenticator.chosenMechanism, reason);
    return new Promise((resolve) => {
      const done = () => resolve(response === null ? response : { ...response, isLast: true });
      this.options.clock.schedule(this.options.failureDelayMs(), done);
    });
  }
}

function requireVersion(version: number, { min, max }: { min: number; max: number }, api: string) {
  if (version >= min && version <= max) return;
  throw new CloseConnectionError(`unsupported version ${version} of ${api}`);
}

/** Throws `DecodeError`. */
function readRequest(frame: Uint8Array, start: number, end: number): Request {
  const reader = new Reader(frame, start, end, REQUEST_PARTS_MAX);
  if (reader.remaining < 8) {
    reader.fail(`request too short: got ${reader.remaining} bytes, need at least 8`);
  }
  const key = reader.view.getInt16(reader.pos);
  const version = reader.view.getInt16(reader.pos + 2);
  const correlationId = reader.view.getInt32(reader.pos + 4);
  if (key === SaslHandshake.key || key === SaslAuthenticate.key) {
    const message = key === SaslHandshake.key ? SaslHandshakeRequest : SaslAuthenticateRequest;
    decode(RequestHeader, isFlexible(message as Message, version) ? 2 : 1, reader);
  }
  return { key, version, correlationId, reader };
}
