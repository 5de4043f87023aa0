/** Runs before `lmdb` is installed. The start fails before it connects. */
import assert from "node:assert/strict";
import { codec, topic, Topology } from "takhin/streams";

const topology = new Topology("without-lmdb");
topology.table(topic("rows", codec.string, codec.string));
const start = topology.start({ bootstrapServers: "127.0.0.1:1", stateDirectory: "unused" });
await assert.rejects(start, /Run "npm install lmdb"/);
