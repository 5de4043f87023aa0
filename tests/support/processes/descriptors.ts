/** Support for scripts that exhaust their file descriptors. */

/**
 * Such a script must run this statement first. Deno installs a SIGUSR1 handler shortly after startup, and panics if
 * that is its first signal handler and no descriptor is free.
 */
export const INITIALIZE_SIGNALS = 'Deno.addSignalListener("SIGHUP", () => {});';
