/** The syntax of config provider variables (KIP-297): `${provider:key}` and `${provider:path:key}`. */

/** The groups are the provider, the path if there is one, and the key. */
export const PROVIDER_REFERENCE = /\$\{([^}:]*):(?:([^}]*?):)?([^}:]*)\}/g;
