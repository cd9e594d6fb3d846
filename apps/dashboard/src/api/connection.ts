import type { Transport } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import { RequestScheduler } from "./request-scheduler.ts";
import type { Session } from "./session.ts";
import { sessionInterceptor } from "./session-interceptor.ts";
import { fetchThroughProxy } from "./sign-in-proxy.ts";

/** The default deadline of a call. */
const CALL_TIMEOUT_MS = 10_000;

/** The page's connection to its broker. Every request carries the session and passes the scheduler. */
export interface Connection {
  /** The broker's address as the browser sees it, with a proxy's path prefix and without a trailing slash. */
  readonly baseUrl: string;
  readonly transport: Transport;
  readonly scheduler: RequestScheduler;
  /** Makes a plain HTTP request. @param path - from the broker's root, such as `/api/v1/labels` */
  fetch(path: string, init?: RequestInit): Promise<Response>;
}

/** Connects to the broker at `baseUrl` by Connect over HTTP. */
export function createConnection(baseUrl: string, session: Session): Connection {
  const scheduler = new RequestScheduler({
    now: () => performance.now(),
    setTimeout: (task, delayMs) => setTimeout(task, delayMs),
  });
  const direct = createConnectTransport({
    baseUrl,
    useBinaryFormat: true,
    defaultTimeoutMs: CALL_TIMEOUT_MS,
    interceptors: [sessionInterceptor(session)],
    fetch: fetchThroughProxy,
  });
  return {
    baseUrl,
    scheduler,
    // An interceptor would not see the caller's own signal, and the wait would count against the deadline.
    transport: {
      async unary(method, signal, ...rest) {
        await scheduler.admit(signal);
        return direct.unary(method, signal, ...rest);
      },
      async stream(method, signal, ...rest) {
        await scheduler.admit(signal);
        return direct.stream(method, signal, ...rest);
      },
    },
    async fetch(path, init = {}) {
      await scheduler.admit(init.signal ?? undefined);
      const headers = new Headers(init.headers);
      const { header } = session;
      if (header !== undefined) headers.set(...header);
      return fetch(baseUrl + path, { ...init, headers });
    },
  };
}
