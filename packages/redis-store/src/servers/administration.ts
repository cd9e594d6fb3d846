import { backoffMs } from "@mon/base/internal";
import { Redis, type RedisOptions } from "ioredis";
import type { ResolvedServersOptions } from "../options.ts";
import { defaultUser, type ServerAddress } from "../wire/link.ts";
import { reasonOf } from "../wire/reason.ts";
import { tlsOptionsTo } from "../wire/tls-options.ts";
import { ServerError, type ServerErrorFacts } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import { tlsMismatchOf } from "./tls-mismatch.ts";

/** Selects the credentials: data servers and sentinels have separate users. */
export type Login = "server" | "sentinel";

/** The options that an administrative connection needs. */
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
  /** Closes the connection, even if a command is pending. */
  readonly signal?: AbortSignal;
};

/**
 * Opens a new connection to one server, runs a task on it, and closes it. Infrequent commands use this so that they never delay
 * reads and writes.
 *
 * @throws {ServerError} the task's error, or the reason why the server could not be reached
 */
export async function ask<T>(
  address: ServerAddress,
  login: Login,
  connection: Connection,
  task: (redis: Redis) => Promise<T>,
): Promise<T> {
  const redis = new Redis(redisOptions(address, login, connection));
  let failure: Error | undefined;
  // The error event is more precise than the rejection, which reports a wrong password as a closed connection.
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
    throw errorFrom(
      `${login === "sentinel" ? "the sentinel" : "redis"} at ${nameOf(address)}`,
      mismatch ?? reasonOf(cause),
      cause,
    );
  } finally {
    connection.signal?.removeEventListener("abort", hangUp);
    hangUp();
  }
}

/** Subscribes to sentinels for changes of the primary, until it is closed. */
export class SentinelWatch {
  readonly #clients: readonly Redis[];

  /**
   * @param onSwitch - called when the sentinels announce a new primary, and after each subscription, since an announcement may
   * have been missed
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
        // ioredis would try to resubscribe only once, and a failure would be an unhandled rejection that ends the process.
        autoResubscribe: false,
        retryStrategy: (times: number) => backoffMs(times, reconnectDelayMsMin, reconnectDelayMsMax),
      });
      // One unreachable sentinel is not an error. Topology requests detect when none responds.
      redis.on("error", () => {});
      redis.on("message", (_channel: string, message: string) => {
        if (message.startsWith(`${masterName} `)) onSwitch();
      });
      // If the subscription fails with its connection, the next `ready` event repeats it.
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
    // Sentinels also support CLIENT SETNAME.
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
    // Destroy the socket at once, because a server that hangs would never close its side.
    disconnectTimeout: 0,
    connectTimeout: connection.connectTimeoutMs,
    commandTimeout: connection.commandTimeoutMs,
  };
}

const refusals = /^(?:NOAUTH|NOPERM|WRONGPASS|ERR .*(?:AUTH|password))/i;

function errorFrom(server: string, message: string, cause: unknown): ServerError {
  const isRefused = refusals.test(message);
  const facts: ServerErrorFacts = {
    fault: isRefused ? "not-permitted" : "disconnected",
    isRetryable: !isRefused,
    isInDoubt: false,
    retryDelayMs: 500,
  };
  const code = isRefused ? "STORE_UNUSABLE" : "STORE_UNAVAILABLE";
  return new ServerError(code, `${server}: ${message}`, facts, { cause });
}
