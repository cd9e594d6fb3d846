import type { ResolvedServersOptions } from "../options.ts";
import { defaultUser } from "../wire/link.ts";
import { type Copies, copiesOn } from "./copies.ts";
import { addedProbes, permissionCheck } from "./permission-check.ts";
import { Script } from "./script.ts";
import type { Command, ServerCommands } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import type { Primary } from "./servers.ts";
import type { RedisLayout } from "./store-marks.ts";

/** The store whose requirements are checked. */
export interface ProbedStore {
  readonly servers: ServerCommands;
  readonly keys: { probe(tag: string): string };
  /** Default `packed`. */
  readonly layout?: RedisLayout;
  /** Servers that must have a write before it is acknowledged. */
  readonly copies: Copies;
}

/** A feature that managed services or ACLs may block, and commands that use it without changing data. */
interface Requirement {
  readonly name: string;
  readonly commands: readonly Command[];
  readonly remedy: string;
}

const basicScript = "redis.call('TIME') return redis.call('EXISTS', KEYS[1])";
/** Like the scripts of the packed layout, it has a key in a variable, which some proxies refuse. */
const packedScript = new Script("local key = KEYS[1] return struct.pack('B', redis.call('EXISTS', key))");

/** How servers and proxies say that a command is blocked. Other errors may be temporary. */
const blocked =
  /unknown (?:redis |sub)?command|permissions to run|can't run this|not (?:allowed|support)|unsupported|disabled|bad lua script|nonexistent global/i;

const allowWait = "writes wait for replicas with it, so allow it or set store.redis.copies to 1";

/**
 * Checks that a primary runs the commands of the packed layout that a user of an earlier release may lack. It changes nothing.
 *
 * @throws {ServerError} STORE_UNUSABLE, which names all blocked commands
 */
export async function assertAllowed(
  { servers, keys }: Pick<ProbedStore, "servers" | "keys">,
  { name: server, tag }: Pick<Primary, "name" | "tag">,
  { endpoint, username = defaultUser }: Pick<ResolvedServersOptions, "endpoint" | "username">,
): Promise<void> {
  const probes = addedProbes(`${keys.probe(tag)}:none`, endpoint.deployment === "cluster");
  const outcomes = await Promise.allSettled(probes.map((probe) => servers.read(tag, [probe])));
  const names = probes.flatMap(([command, subcommand], i) => {
    const outcome = outcomes[i]!;
    const name = command === "CLUSTER" ? `${command}|${subcommand}` : command;
    return outcome.status === "rejected" && isBlocked(outcome.reason) ? name : [];
  });
  if (names.length === 0) return;
  // The quotes keep a shell from taking the bar for a pipe.
  const rules = names.map((name) => `+${name.toLowerCase()}`.replace(/.*\|.*/, "'$&'")).join(" ");
  throw new ServerError(
    "STORE_UNUSABLE",
    `redis at ${server} refuses ${names.join(", ")}, which the packed layout requires: on every server, run ACL SETUSER ${username} ${rules}, and save the user`,
    { fault: "not-permitted", isRetryable: false, isInDoubt: false },
  );
}

/** Returns what to append to the message of a failed WAIT. It is empty unless the command is blocked. */
export function waitRemedy(message: string): string {
  return blocked.test(message) ? ` (WAIT is blocked: ${allowWait})` : "";
}

/**
 * Checks that a primary runs the commands without which the store cannot write. A primary that does not respond passes.
 *
 * @throws {ServerError} STORE_UNUSABLE, which names the first blocked command and the remedy
 */
export async function assertRequiredCommands(
  store: ProbedStore,
  { name: server, tag }: Pick<Primary, "name" | "tag">,
  signal: AbortSignal,
): Promise<void> {
  const requirements = requirementsOf(store, server, store.keys.probe(tag));
  const outcomes = await Promise.allSettled(
    requirements.map(({ commands }) => store.servers.read(tag, commands, { signal })),
  );
  for (const [i, outcome] of outcomes.entries()) {
    if (outcome.status === "fulfilled" || !isBlocked(outcome.reason)) continue;
    const { name, remedy } = requirements[i]!;
    const reply = outcome.reason.message.replace(/^redis .*?: |, with args beginning.*/g, "");
    const facts = { fault: "not-permitted", isRetryable: false, isInDoubt: false } as const;
    throw new ServerError(
      "STORE_UNUSABLE",
      `redis at ${server} refuses ${name} (${reply}): ${remedy}`,
      facts,
    );
  }
}

/** Whether an error reply says that a command is blocked. */
export function isBlockedReply(message: string): boolean {
  return blocked.test(message);
}

/** Whether an error means that the server does not offer a command to this user. */
export function isBlocked(error: unknown): error is ServerError {
  return (
    error instanceof ServerError &&
    (error.fault === "not-permitted" || error.fault === "unexpected") &&
    blocked.test(error.message)
  );
}

function requirementsOf(
  { layout = "packed", copies }: ProbedStore,
  server: string,
  key: string,
): Requirement[] {
  const requirements: Requirement[] = [
    {
      name: "EVAL",
      commands: [["EVAL", basicScript, 1, key]],
      remedy: "both layouts require Lua scripts, so allow them or use another server",
    },
    {
      name: "writes",
      commands: [["EVAL", permissionCheck(layout, "KEYS[1]"), 1, key]],
      remedy: "allow that on the keys of the store, on every server",
    },
  ];
  const remedy = "the packed layout requires them, so allow them or set store.redis.layout to plain";
  if (layout === "packed")
    requirements.push({
      name: "SCRIPT LOAD or EVALSHA",
      commands: [
        ["SCRIPT", "LOAD", packedScript.source],
        ["EVALSHA", packedScript.sha, 1, key],
      ],
      remedy,
    });
  if (copiesOn(server, copies) > 1)
    requirements.push({
      name: "WAIT",
      commands: [["WAIT", 0, 1]],
      remedy: allowWait,
    });
  return requirements;
}
