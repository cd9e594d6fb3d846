/**
 * While `redis-cli --cluster fix` repairs a half-moved slot, the slot's owner treats the keys on the other server as missing, and lets
 * clients create them again. A command on such a slot therefore runs in a script that first checks that its keys exist. If one does
 * not, the command may run only after the primaries have shown that no repair is under way.
 */
import type { Script } from "./script.ts";
import type { Command } from "./server-commands.ts";

/** The code of the error with which a guarded command is refused. */
export const absentCode = "ABSENT";

const guard = `for i = 1, #KEYS do
  if redis.call('EXISTS', KEYS[i]) == 0 then return redis.error_reply('${absentCode} a key is not on this server') end
end`;

const keyless: ReadonlySet<string> = new Set([
  "INFO",
  "CLUSTER",
  "TIME",
  "DBSIZE",
  "SCAN",
  "SCRIPT",
  "WAIT",
  "MEMORY",
]);

/** Returns a command with the same effect and reply, unless one of its keys is missing. @param scripts - those that EVALSHA may name */
export function guarded(command: Command, scripts: readonly Script[] = []): Command {
  const [name, first, ...rest] = command;
  if (first === undefined || keyless.has(name)) return command;
  if (name === "EVAL") return [name, `${guard}\n${first}`, ...rest];
  if (name === "EVALSHA") {
    const script = scripts.find(({ sha }) => sha === String(first));
    return script === undefined ? command : ["EVAL", `${guard}\n${script.source}`, ...rest];
  }
  const keys = name === "EXISTS" || name === "UNLINK" ? [first, ...rest] : [first];
  return ["EVAL", `${guard} return redis.pcall(unpack(ARGV))`, keys.length, ...keys, ...command];
}
