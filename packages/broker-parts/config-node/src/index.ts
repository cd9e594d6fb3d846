/**
 * How brokers change their configuration while they run: every broker validates a change, Raft commits it as a version, and a broker
 * that cannot apply it rolls it back.
 */

export { ConfigNode } from "./config-node.ts";
export { LocalConfig } from "./local-config.ts";
