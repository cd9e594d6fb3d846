import { readFileSync } from "node:fs";
import { Redis } from "ioredis";
import type { RedisDeployment } from "./deployment.ts";
import type { RedisServer } from "./redis-server.ts";

/** The logins that {@link addLeastUsers} creates, as `ServersOptions` of `@mon/redis-store` takes them. */
export const leastUsers = {
  username: "mon",
  password: "PASSWORD",
  sentinelUsername: "mon",
  sentinelPassword: "PASSWORD",
} as const;

/** Runs the `ACL SETUSER` commands of docs/redis.md for one layout on all servers and sentinels of a deployment. */
export async function addLeastUsers(deployment: RedisDeployment, layout: "packed" | "plain"): Promise<void> {
  for (const server of deployment.servers) {
    await call(server, "ACL", "DELUSER", leastUsers.username);
    await call(server, "ACL", "SETUSER", ...documentedRules("Both layouts"));
    await call(server, "ACL", "SETUSER", ...documentedRules(`The ${layout} layout`));
  }
  for (const sentinel of deployment.sentinels)
    await call(sentinel, "ACL", "SETUSER", ...documentedRules("Sentinels"));
}

/** Returns the commands, keys and channels that any server or sentinel has denied. */
export async function deniedBy({ servers, sentinels }: RedisDeployment): Promise<string[]> {
  const logs = await Promise.all([...servers, ...sentinels].map((server) => call(server, "ACL", "LOG")));
  // Each entry is a list of alternating names and values.
  return (logs as string[][][]).flat().map((entry) => entry[entry.indexOf("object") + 1]!);
}

/** Returns the user and the rules of the command that follows a comment. */
function documentedRules(comment: string): string[] {
  const page = readFileSync(new URL("../../../docs/redis.md", import.meta.url), "utf8").replaceAll(
    "\\\n",
    " ",
  );
  const rules = new RegExp(`^# ${comment}.*\\nredis-cli .*ACL SETUSER '?(.*)$`, "m").exec(page)?.[1];
  if (rules === undefined) throw new Error(`docs/redis.md has no ACL SETUSER after "# ${comment}"`);
  return rules.replaceAll("'", "").split(/ +/);
}

async function call({ port }: RedisServer, name: string, ...args: string[]): Promise<unknown> {
  const redis = new Redis({ host: "127.0.0.1", port, protocol: 2, maxRetriesPerRequest: 0 });
  try {
    return await redis.call(name, ...args);
  } finally {
    redis.disconnect();
  }
}
