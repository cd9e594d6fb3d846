import type { Command } from "./server-commands.ts";
import type { RedisLayout } from "./store-marks.ts";

/** The commands of the packed layout that the manual's user for release 0.5.0 lacks. They do nothing to a missing key. */
function addedCommands(key: string): Command[] {
  return [
    ["GETRANGE", key, 0, 0],
    ["LSET", key, 0, ""],
    ["RPUSHX", key, ""],
    ["ZRANGEBYLEX", key, "-", "+"],
  ];
}

/** In a cluster, the packed layout also needs this command, which finds the keys that an interrupted reshard has left behind. */
const countKeys: Command = ["CLUSTER", "COUNTKEYSINSLOT", 0];

/** Returns all commands that the packed layout has added, in a form that changes nothing. @param key - a key that does not exist */
export function addedProbes(key: string, isCluster: boolean): Command[] {
  return [...addedCommands(key), ...(isCluster ? [countKeys] : [])];
}

/**
 * Returns a script that fails if the ACL forbids commands without which a layout cannot store a report, and names them. Servers before
 * Redis 7 cannot tell without running them.
 *
 * @param key - the Lua expression for a key of the store
 */
export function permissionCheck(layout: RedisLayout, key: string): string {
  const writes = ["HSET", "SADD", "ZADD"].map((name): Command => [name, "", 0, 0]);
  const calls = [...writes, ...(layout === "packed" ? addedCommands("") : [])].map(
    ([name, , ...args]) => `{'${name}', ${key}, ${args.map((arg) => `'${arg}'`).join(", ")}}`,
  );
  const ofCluster = `if redis.acl_check_cmd and not redis.acl_check_cmd('${countKeys.join("', '")}')
  and string.find(redis.call('INFO', 'cluster'), 'cluster_enabled:1') then denied[1] = 'CLUSTER COUNTKEYSINSLOT' end`;
  return `local denied = {}
${layout === "packed" ? ofCluster : ""}
for _, call in ipairs({${calls.join(", ")}}) do
  if redis.acl_check_cmd and not redis.acl_check_cmd(unpack(call)) then denied[#denied + 1] = call[1] end
end
if #denied > 0 then
  return redis.error_reply('NOPERM this user has no permissions to run ' .. table.concat(denied, ', '))
end`;
}
