import { backoffMs } from "@mon/base";
import { Redis, type RedisOptions } from "ioredis";
import type { ResolvedServersOptions } from "../options.ts";
import { defaultUser, type ServerAddress } from "../wire/link.ts";
import { reasonOf } from "../wire/reason.ts";
import { tlsOptionsTo } from "../wire/tls-options.ts";
import { ServerError, type ServerErrorFacts } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import { tlsMismatchOf } from "./tls-mismatch.ts";

/** What to log in to: servers with data, or sentinels, which have their own users. */
export type Login = "server" | "sentinel";

/** How to connect. */
export type Connection = Pick<
  ResolvedServersOptions,
  | "username"
  | "password"
  | "sentinelUsername"
  | "sentinelPassword"
  | "tls"
  | "name"
  | "connectTimeoutMs"
  | "commandTimeoutMs"
> & {
  /** Hangs up, whatever is being asked. */
  readonly signal?: AbortSignal;
};

/**
 * Runs a task on one server over a new connection, and closes it. For rare commands, so that they never delay others.
 *
 * @throws {ServerError} what the task threw, or why the server could not be asked
 */
export async function ask<T>(
  address: ServerAddress,
  login: Login,
  connection: Connection,
  task: (redis: Redis) => Promise<T>,
): Promise<T> {
  const redis = new Redis(redisOptions(address, login, connection));
  let failure: Error | undefined;
  // Emitted in addition to the rejection, and more exact: a wrong password rejects as a closed connection.
  redis.on("error", (error: Error) => {
    failure ??= error;
  });
  const hangUp = (): void => redis.disconnect();
  connection.signal?.addEventListener("abort", hangUp, { once: true });
  try {
    await redis.connect();
    return await task(redis);
  } catch (error) {
    if (error instanceof ServerError) throw error;
    const cause = failure ?? error;
    const isWanted = connection.signal?.aborted !== true;
    const mismatch = isWanted
      ? await tlsMismatchOf(address, connection.tls !== undefined, reasonOf(cause))
      : undefined;
    throw errorFrom(address, mismatch ?? reasonOf(cause), cause);
  } finally {
    connection.signal?.removeEventListener("abort", hangUp);
    hangUp();
  }
}

/** Subscribes to sentinels for changes of the primary, until it is closed. */
export class SentinelWatch {
  readonly #clients: readonly Redis[];

  /**
   * @param onSwitch - sentinels have agreed on another primary, or may have while they were not heard
   */
  constructor(
    sentinels: readonly ServerAddress[],
    masterName: string,
    connection: Connection & Pick<ResolvedServersOptions, "reconnectDelayMsMin" | "reconnectDelayMsMax">,
    onSwitch: () => void,
  ) {
    const { reconnectDelayMsMin, reconnectDelayMsMax } = connection;
    this.#clients = sentinels.map((address) => {
      const redis = new Redis({
        ...redisOptions(address, "sentinel", connection),
        // It would do so but once, and a failure of that would end the process.
        autoResubscribe: false,
        retryStrategy: (times: number) => backoffMs(times, reconnectDelayMsMin, reconnectDelayMsMax),
      });
      // A sentinel that is gone is no error as long as another answers, and that is found out by asking.
      redis.on("error", () => {});
      redis.on("message", (_channel: string, message: string) => {
        if (message.startsWith(`${masterName} `)) onSwitch();
      });
      // One that fails with its connection is made on the next.
      redis.on("ready", () => void redis.subscribe("+switch-master").then(onSwitch, () => {}));
      redis.connect().catch(() => {});
      return redis;
    });
  }

  close(): void {
    for (const redis of this.#clients) redis.disconnect();
  }
}

function redisOptions(
  { host, port }: ServerAddress,
  login: Login,
  connection: Connection,
): Omit<RedisOptions, "replyMapping"> {
  const { username, password, sentinelUsername, sentinelPassword, tls, name } = connection;
  const [user, secret] = login === "server" ? [username, password] : [sentinelUsername, sentinelPassword];
  return {
    host,
    port,
    ...(user === undefined && secret === undefined
      ? {}
      : { username: user ?? defaultUser, password: secret ?? "" }),
    ...(tls === undefined ? {} : { tls: tlsOptionsTo(host, tls) }),
    // Sentinels know CLIENT SETNAME as well.
    connectionName: `${name}-administration`,
    protocol: 2,
    // CLIENT SETINFO would need a permission of its own.
    disableClientInfo: true,
    lazyConnect: true,
    enableReadyCheck: false,
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    retryStrategy: () => null,
    // A server that hangs does not hang up.
    disconnectTimeout: 0,
    connectTimeout: connection.connectTimeoutMs,
    commandTimeout: connection.commandTimeoutMs,
  };
}

const refusals = /^(?:NOAUTH|NOPERM|WRONGPASS|ERR .*(?:AUTH|password))/i;

function errorFrom(address: ServerAddress, message: string, cause: unknown): ServerError {
  const isRefused = refusals.test(message);
  const facts: ServerErrorFacts = {
    fault: isRefused ? "not-permitted" : "disconnected",
    isRetryable: !isRefused,
    isInDoubt: false,
    retryDelayMs: 500,
  };
  const code = isRefused ? "STORE_UNUSABLE" : "STORE_UNAVAILABLE";
  return new ServerError(code, `redis at ${nameOf(address)}: ${message}`, facts, { cause });
}
