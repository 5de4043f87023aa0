/**
 * One WebSocket for all that the page wants to be told of. It comes back by itself, and whoever listens to records
 * goes on where he was.
 */
import { useEffect, useState } from "react";
import type { LiveMessage, Subscribe } from "../../api/live.ts";
import { API_URL } from "./request.ts";

/** The node sends something every 15 s: after this silence nobody is there, in milliseconds. */
const SILENCE_MS_MAX = 40_000;
/** Pauses between tries to come back, in milliseconds: the last one is repeated. */
const PAUSES_MS = [200, 500, 1_000, 2_000, 5_000];
/** How long the connection is kept that nobody needs: the next page may want it, in milliseconds. */
const IDLE_MS = 5_000;

export interface Listener {
  readonly channel: string;
  /** What is asked for, each time that the connection begins. */
  readonly request: () => Omit<Subscribe, "subscribe">;
  readonly onMessage: (message: LiveMessage) => void;
  /** Told when the connection begins and ends. */
  readonly onState?: (isOpen: boolean) => void;
}

const listeners = new Set<Listener>();
let socket: WebSocket | null = null;
let tries = 0;
let retryTimer = 0;
let silenceTimer = 0;
let idleTimer = 0;

function send(message: unknown): void {
  if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
}

function subscribeTo({ channel, request }: Listener): void {
  send({ subscribe: channel, ...request() });
}

function heard(): void {
  clearTimeout(silenceTimer);
  silenceTimer = setTimeout(() => socket?.close(), SILENCE_MS_MAX);
}

function connect(): void {
  if (socket !== null || listeners.size === 0) return;
  clearTimeout(retryTimer);
  const url = new URL("live", API_URL);
  url.protocol = url.protocol === "https:" ? "wss:" : "ws:";
  const mine = socket = new WebSocket(url);
  mine.onopen = () => {
    tries = 0;
    heard();
    for (const listener of listeners) {
      subscribeTo(listener);
      listener.onState?.(true);
    }
  };
  mine.onmessage = ({ data }) => {
    heard();
    const message = JSON.parse(data) as LiveMessage;
    if (message.type === "heartbeat") return;
    for (const listener of listeners) {
      if (listener.channel === message.channel) listener.onMessage(message);
    }
  };
  mine.onclose = () => {
    socket = null;
    clearTimeout(silenceTimer);
    for (const listener of listeners) listener.onState?.(false);
    const pause = PAUSES_MS[Math.min(tries++, PAUSES_MS.length - 1)];
    clearTimeout(retryTimer);
    retryTimer = setTimeout(connect, pause);
  };
}

/** Listens to a channel, until the function that is returned is called. */
export function listen(listener: Listener): () => void {
  clearTimeout(idleTimer);
  listeners.add(listener);
  if (socket?.readyState === WebSocket.OPEN) {
    subscribeTo(listener);
    listener.onState?.(true);
  } else connect();
  return () => {
    listeners.delete(listener);
    const isWanted = [...listeners].some(({ channel }) => channel === listener.channel);
    if (!isWanted) send({ unsubscribe: listener.channel });
    if (listeners.size === 0) idleTimer = setTimeout(() => socket?.close(), IDLE_MS);
  };
}

/**
 * Hands on what has changed of something that REST has in the same form. Returns whether that works: where a
 * proxy lets no WebSocket through, or the node refuses it, the page has to ask.
 */
export function useChanges(
  channel: string | undefined,
  onChanges: (changes: object) => void,
): boolean {
  const [isLive, setLive] = useState(false);
  useEffect(() => {
    if (channel === undefined) return;
    const stop = listen({
      channel,
      request: () => ({}),
      onMessage: (message) => {
        if (message.type === "error" || message.type === "unavailable") setLive(false);
        if (message.type !== "changes") return;
        setLive(true);
        onChanges(message.changes);
      },
      onState: (isOpen) => !isOpen && setLive(false),
    });
    return () => {
      stop();
      setLive(false);
    };
  }, [channel]);
  return isLive;
}
