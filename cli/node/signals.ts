/** Handles the signals that stop or reload a long-running process. */
import { systemClock } from "../../lib/async/clock.ts";
import { onLauncherExit } from "../../lib/os/launcher.ts";

/**
 * Ctrl-C arrives twice under `npx`, which forwards it. Signals within this interval count as one.
 */
const SAME_SIGNAL_MS = 500;

const STOP_SIGNALS: readonly Deno.Signal[] = ["SIGINT", "SIGTERM"];

/** On a terminal, SIGHUP means that the terminal closed. Otherwise it requests a reload. */
const HANGUP: Deno.Signal = "SIGHUP";

const isOnTerminal = () => Deno.build.os !== "windows" && Deno.stdin.isTerminal();

/** Calls `run` each time SIGHUP requests a reload. */
export function onReloadRequested(run: () => void): void {
  if (Deno.build.os !== "windows" && !isOnTerminal()) Deno.addSignalListener(HANGUP, run);
}

/** Calls `run` instead of exiting when a signal asks the process to stop, until the result is disposed. */
export function onInterrupt(run: () => void): Disposable {
  const stop = Deno.build.os === "windows" ? STOP_SIGNALS.slice(0, 1) : STOP_SIGNALS;
  const signals = isOnTerminal() ? [...stop, HANGUP] : stop;
  for (const signal of signals) Deno.addSignalListener(signal, run);
  return {
    [Symbol.dispose]() {
      for (const signal of signals) Deno.removeSignalListener(signal, run);
    },
  };
}

/** Resolves with the reason when a stop is requested. A second stop signal calls `exitNow`. */
export function stopRequested(exitNow: () => void): Promise<string> {
  return new Promise((resolve) => {
    let requestedMs = Infinity;
    onLauncherExit(Deno.ppid, () => resolve("npx exited"), systemClock);
    const signals = isOnTerminal() ? [...STOP_SIGNALS, HANGUP] : STOP_SIGNALS;
    for (const signal of signals) {
      Deno.addSignalListener(signal, () => {
        const nowMs = systemClock.monotonic();
        if (nowMs - requestedMs > SAME_SIGNAL_MS) exitNow();
        requestedMs = Math.min(requestedMs, nowMs);
        resolve(signal);
      });
    }
  });
}

/** Resolves with a stop reason when standard input is closed. */
export async function inputEnded(): Promise<string> {
  for await (const _ of Deno.stdin.readable);
  return "standard input closed";
}
