import type { SecureClientSessionOptions } from "node:http2";
import { type CallOptions, type Client, createClient, type Interceptor } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { hostIdFromAddress } from "@mon/base/internal";
import {
  AccessService,
  AdminService,
  AlertService,
  BoardService,
  ChangeService,
  EnrollService,
  ExportService,
  FleetService,
  HostService,
  ImportService,
  MonitorService,
  PromqlService,
  QueryActivityService,
  QueryService,
  ScalingService,
  ScrapeGroupService,
  TargetService,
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
  readonly targets: Client<typeof TargetService>;
  readonly scrapeGroups: Client<typeof ScrapeGroupService>;
  readonly fleet: Client<typeof FleetService>;
  readonly queryActivity: Client<typeof QueryActivityService>;
  readonly changes: Client<typeof ChangeService>;
  readonly monitor: Client<typeof MonitorService>;
  readonly enroll: Client<typeof EnrollService>;
  readonly hosts: Client<typeof HostService>;
  readonly imports: Client<typeof ImportService>;
  readonly scaling: Client<typeof ScalingService>;
  readonly alerts: Client<typeof AlertService>;
  readonly boards: Client<typeof BoardService>;
  /** The options for a unary call: its timeout, and the signal that aborts it when the program stops. */
  readonly call: CallOptions;
  /** Closes the connection and all its streams. */
  close(): void;
}

/** The dependencies of {@link openBroker}. */
interface BrokerDeps {
  /** Aborts when the program has to stop. */
  stop: AbortSignal;
  /** Writes one line of `--trace` output. */
  trace: (line: string) => void;
  /** Returns the current time in milliseconds. */
  now: () => number;
}

/**
 * Connects to a broker with gRPC over HTTP/2.
 *
 * @throws {MonctlError} MONCTL_UNREACHABLE if it cannot connect within the timeout, MONCTL_USAGE if a certificate, key or token
 *   file cannot be read
 */
export async function openBroker(settings: Settings, deps: BrokerDeps): Promise<Broker> {
  return await connectBroker(
    settings,
    { tls: await readTls(settings), token: await readToken(settings) },
    deps,
  );
}

/**
 * Like {@link openBroker}, but takes the credentials as arguments instead of reading them from files.
 *
 * @throws {MonctlError} MONCTL_UNREACHABLE
 */
export async function connectBroker(
  settings: Settings,
  { tls, token }: { readonly tls: SecureClientSessionOptions; readonly token?: string | undefined },
  deps: BrokerDeps,
): Promise<Broker> {
  const session = new BrokerSession(new URL(settings.brokerUrl).origin, settings.timeoutMs, tls, deps.now);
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
    targets: createClient(TargetService, transport),
    scrapeGroups: createClient(ScrapeGroupService, transport),
    fleet: createClient(FleetService, transport),
    queryActivity: createClient(QueryActivityService, transport),
    changes: createClient(ChangeService, transport),
    monitor: createClient(MonitorService, transport),
    enroll: createClient(EnrollService, transport),
    hosts: createClient(HostService, transport),
    imports: createClient(ImportService, transport),
    scaling: createClient(ScalingService, transport),
    boards: createClient(BoardService, transport),
    alerts: createClient(AlertService, transport),
    call: { timeoutMs: settings.timeoutMs, signal: deps.stop },
    close: () => session.close(),
  };
}

/** Returns an interceptor that adds a bearer token to each call. */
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

/** A listing with more pages than this is assumed to be an endless loop. */
const pagesMax = 10_000;

/**
 * Iterates over all pages of a listing.
 *
 * @param fetch - fetches the page for a page token; the token of the first page is ""
 * @throws {MonctlError} MONCTL_FAILURE if the broker repeats a page token or returns more than 10,000 pages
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
 * Reads a server stream, and fails if the broker sends no message for `timeoutMs`. Time that the caller spends between two
 * messages does not count, so output to a paused pager such as `less` does not time out.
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
    `the broker sent no further part of its response within ${timeoutMs}ms`,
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
 * Sends a client stream. It fails if the broker takes longer than `timeoutMs` to accept a message, or to respond after the last.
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

/** Maximum number of similar hosts that are suggested for an unknown one. */
const suggestionsMax = 3;

/**
 * Checks that the broker knows the given hosts. Callers use it to explain an empty result.
 *
 * @throws {MonctlError} MONCTL_NOT_FOUND for the first unknown host
 */
export async function assertKnownHosts(broker: Broker, hosts: Iterable<string>): Promise<void> {
  for (const hostId of hosts) {
    // A value of `instance` is mostly the id with a port.
    const prefix = hostIdFromAddress(hostId) || hostId;
    const { hosts: found } = await broker.query.listHosts({ prefix, pageSize: suggestionsMax }, broker.call);
    if (found.some((host) => host.hostId === hostId)) continue;
    const similar = found.map((host) => host.hostId).join(", ");
    throw new MonctlError("MONCTL_NOT_FOUND", `unknown host "${hostId}"`, {
      hint: similar === "" ? "list them with: monctl hosts" : `did you mean ${similar}?`,
    });
  }
}
