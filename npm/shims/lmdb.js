/** Replaces `lmdb` in the client libraries, so that an application can be bundled with or without it. */
import { requirePeer } from "../installation.js";

export const { open } = requirePeer("lmdb");
