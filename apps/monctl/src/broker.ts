import type { SecureClientSessionOptions } from "node:http2";
import { type CallOptions, type Client, createClient, type Interceptor } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import {
  AccessService,
  AdminService,
  AlertService,
  ChangeService,
  EnrollService,
  ExportService,
  HostService,
  ImportService,
  MonitorService,
  PromqlService,
  QueryService,
  ScalingService,
  UsageService,
} from "@mon/proto";
import { MonctlError } from "./errors.ts";
import { readPemFile, readTextFile } from "./named-file.ts";
import { BrokerSession } from "./session.ts";
import type { Settings } from "./settings.ts";
import { traceInterceptor } from "./trace.ts";

/** A connection to a broker's gRPC port. */
export interface Broker {
  readonly access: Client<typeof AccessService>;
  readonly admin: Client<typeof AdminService>;
  readonly query: Client<typeof QueryService>;
  readonly promql: Client<typeof PromqlService>;
  readonly export: Client<typeof ExportService>;
  readonly usage: Client<typeof UsageService>;
  readonly changes: Client<typeof ChangeService>;
  readonly monitor: Client<typeof MonitorService>;
  readonly enroll: Client<typeof EnrollService>;
  readonly hosts: Client<typeof HostService>;
  readonly imports: Client<typeof ImportService>;
  readonly scaling: Client<typeof ScalingService>;
  readonly alerts: Client<typeof AlertService>;
  /** Options for a call with one answer: its deadline, and the end of the program. */
  readonly call: CallOptions;
  /** Closes the connection and whatever is open on it. */
  close(): void;
}

/** What {@link openBroker} works with. */
interface BrokerDeps {
  /** Aborts when the program has to stop. */
  stop: AbortSignal;
  /** Takes a line of the trace of requests. */
  trace: (line: string) => void;
  /** Milliseconds of a clock. */
  now: () => number;
}

/**
 * Connects to a broker with gRPC over HTTP/2.
 *
 * @throws {MonctlError} MONCTL_UNREACHABLE when no connection stands within the timeout, MONCTL_USAGE when a file that is
 *   named cannot be read
 */
export async function openBroker(settings: Settings, deps: BrokerDeps): Promise<Broker> {
  return await connectBroker(
    settings,
    { tls: await readTls(settings), token: await readToken(settings) },
    deps,
  );
}

/**
 * As {@link openBroker}, with what it would read from files.
 *
 * @throws {MonctlError} MONCTL_UNREACHABLE
 */
export async function connectBroker(
  settings: Settings,
  { tls, token }: { readonly tls: SecureClientSessionOptions; readonly token?: string | undefined },
  deps: BrokerDeps,
): Promise<Broker> {
  const session = new BrokerSession(new URL(settings.brokerUrl).origin, settings.timeoutMs, tls);
  await session.connect();
  const transport = createGrpcTransport({
    baseUrl: settings.brokerUrl,
    sessionManager: session,
    interceptors: [
      ...(settings.trace ? [traceInterceptor(deps.trace, deps.now)] : []),
      ...(token === undefined ? [] : [bearing(token)]),
    ],
  });
  return {
    access: createClient(AccessService, transport),
    admin: createClient(AdminService, transport),
    query: createClient(QueryService, transport),
    promql: createClient(PromqlService, transport),
    export: createClient(ExportService, transport),
    usage: createClient(UsageService, transport),
    changes: createClient(ChangeService, transport),
    monitor: createClient(MonitorService, transport),
    enroll: createClient(EnrollService, transport),
    hosts: createClient(HostService, transport),
    imports: createClient(ImportService, transport),
    scaling: createClient(ScalingService, transport),
    alerts: createClient(AlertService, transport),
    call: { timeoutMs: settings.timeoutMs, signal: deps.stop },
    close: () => session.close(),
  };
}

/** Has each call show a token. */
function bearing(token: string): Interceptor {
  return (next) => (request) => {
    request.header.set("authorization", `Bearer ${token}`);
    return next(request);
  };
}

async function readTls({ caFile, certFile, keyFile }: Settings): Promise<SecureClientSessionOptions> {
  return {
    ...(caFile !== undefined && { ca: await readPemFile("--ca", caFile) }),
    ...(certFile !== undefined && { cert: await readPemFile("--cert", certFile) }),
    ...(keyFile !== undefined && { key: await readPemFile("--key", keyFile) }),
  };
}

async function readToken({ token, tokenFile }: Settings): Promise<string | undefined> {
  const text = tokenFile === undefined ? token : await readTextFile("--token-file", tokenFile);
  if (text === undefined || /^[!-~]{1,200}$/.test(text.trim())) return text?.trim();
  const from = tokenFile === undefined ? "MON_TOKEN" : "--token-file";
  throw new MonctlError("MONCTL_USAGE", `${from} has no valid token`);
}

/** More pages than this are a broker that goes in circles. */
const pagesMax = 10_000;

/**
 * Goes through all pages of a listing.
 *
 * @param fetch - fetches the page at a token, the first at ""
 * @throws {MonctlError} MONCTL_FAILURE when the broker hands out the same token again or more than 10,000 pages
 */
export async function* eachPage<Page extends { nextPageToken: string }>(
  fetch: (pageToken: string) => Promise<Page>,
): AsyncGenerator<Page> {
  let pageToken = "";
  for (let count = 0; count < pagesMax; count++) {
    const page = await fetch(pageToken);
    yield page;
    if (page.nextPageToken === "") return;
    if (page.nextPageToken === pageToken) break;
    pageToken = page.nextPageToken;
  }
  throw new MonctlError("MONCTL_FAILURE", "the broker sent the same pages again instead of ending the list");
}

/**
 * Reads a streamed answer and fails when the broker is silent for too long. Time that the caller takes between two
 * messages does not count, so a pager may stand still.
 *
 * @throws {MonctlError} MONCTL_TIMEOUT
 */
export async function* eachMessageWithin<Message>(
  timeoutMs: number,
  open: (signal: AbortSignal) => AsyncIterable<Message>,
): AsyncGenerator<Message> {
  const silence = new AbortController();
  const timeout = new MonctlError(
    "MONCTL_TIMEOUT",
    `the broker sent no further part of its answer within ${timeoutMs}ms`,
    {
      hint: "allow more time with --timeout, or ask for less",
    },
  );
  const messages = open(silence.signal)[Symbol.asyncIterator]();
  try {
    for (;;) {
      const timer = setTimeout(() => silence.abort(timeout), timeoutMs);
      const next = await messages.next().finally(() => clearTimeout(timer));
      if (next.done) return;
      yield next.value;
    }
  } catch (error) {
    throw silence.signal.aborted ? timeout : error;
  } finally {
    silence.abort();
  }
}

/**
 * Sends a stream of messages and fails when the broker takes none, or does not answer after the last, for too long.
 *
 * @throws {MonctlError} MONCTL_TIMEOUT
 */
export async function sendWithin<Message, Answer>(
  timeoutMs: number,
  messages: AsyncIterable<Message>,
  send: (messages: AsyncIterable<Message>, signal: AbortSignal) => Promise<Answer>,
): Promise<Answer> {
  const silence = new AbortController();
  const timeout = new MonctlError(
    "MONCTL_TIMEOUT",
    `the broker did not accept the next part within ${timeoutMs}ms`,
    { hint: "allow more time with --timeout" },
  );
  let timer = setTimeout(() => silence.abort(timeout), timeoutMs);
  const restart = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(timeout), timeoutMs);
  };
  const watched = async function* (): AsyncGenerator<Message> {
    for await (const message of messages) {
      restart();
      yield message;
    }
    restart();
  };
  try {
    return await send(watched(), silence.signal);
  } catch (error) {
    throw silence.signal.aborted ? timeout : error;
  } finally {
    clearTimeout(timer);
    silence.abort();
  }
}

/** The most suggestions that an unknown host gets. */
const suggestionsMax = 3;

/**
 * Checks that a broker knows the named hosts; meant for answers that came back without them.
 *
 * @throws {MonctlError} MONCTL_NOT_FOUND for the first that it does not
 */
export async function assertKnownHosts(broker: Broker, hosts: Iterable<string>): Promise<void> {
  for (const prefix of hosts) {
    const { hosts: found } = await broker.query.listHosts({ prefix, pageSize: suggestionsMax }, broker.call);
    if (found.some((host) => host.hostId === prefix)) continue;
    const similar = found.map((host) => host.hostId).join(", ");
    throw new MonctlError("MONCTL_NOT_FOUND", `unknown host "${prefix}"`, {
      hint: similar === "" ? "list them with: monctl hosts" : `did you mean ${similar}?`,
    });
  }
}
