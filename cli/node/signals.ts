/** How a program that runs until it is told to stop is told so. */
import { systemClock } from "../../lib/async/clock.ts";
import { onLauncherGone } from "../../lib/os/launcher.ts";

/** A terminal's Ctrl-C reaches this program, and so does what `npx` makes of it: so soon it is the same. */
const SAME_SIGNAL_MS = 500;

const STOP_SIGNALS: readonly Deno.Signal[] = ["SIGINT", "SIGTERM"];

/** From a terminal it says that this is gone; to whoever runs without one, that files have changed. */
const HANGUP: Deno.Signal = "SIGHUP";

const isOnTerminal = () => Deno.build.os !== "windows" && Deno.stdin.isTerminal();

/** Calls `run` each time the process is to look at its files again. */
export function onRenewalAsked(run: () => void): void {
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

/** Fulfils when the process is to stop, with the reason. Asked once more, it calls `endNow`. */
export function stopRequested(endNow: () => void): Promise<string> {
  return new Promise((resolve) => {
    let askedMs = Infinity;
    onLauncherGone(Deno.ppid, () => resolve("npx has ended"), systemClock);
    const signals = isOnTerminal() ? [...STOP_SIGNALS, HANGUP] : STOP_SIGNALS;
    for (const signal of signals) {
      Deno.addSignalListener(signal, () => {
        const nowMs = systemClock.monotonic();
        if (nowMs - askedMs > SAME_SIGNAL_MS) endNow();
        askedMs = Math.min(askedMs, nowMs);
        resolve(signal);
      });
    }
  });
}

/** Fulfils when standard input has ended, with that as the reason. */
export async function inputEnded(): Promise<string> {
  for await (const _ of Deno.stdin.readable);
  return "standard input has ended";
}
