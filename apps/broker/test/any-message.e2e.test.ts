import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { DescMessage, DescMethod, DescService } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import * as mon from "@mon/proto";
import * as grpc from "@mon/proto/grpc";
import * as internal from "@mon/proto/internal";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { envelope, RawConnection } from "../../../tools/harness/raw-call.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { anyBytes, floodsOf, randomFrom } from "./support/any-message.ts";

const isFull = process.env.MON_TEST === "full";
const seed = Number(process.env.SEED ?? Date.now() % 2 ** 32);
const below = randomFrom(seed);
/** Messages to each method of each port, in each format. */
const messagesPerMethod = seededCount(5, 20);
/** Close to the largest message that a caller may send. */
const floodBytes = 2_000_000;
const workMsMax = 1_000;

const batches: readonly DescMessage[] = [mon.ReportRequestSchema, mon.PushRequestSchema];

/** Every method of mon's contract, so that new ones are called, too. OTLP has limits of its own. */
const methods: readonly DescMethod[] = [mon, internal, grpc]
  .flatMap((module): unknown[] => Object.values(module))
  .filter(
    (value): value is DescService => (value as { readonly kind?: string } | undefined)?.kind === "service",
  )
  .filter(({ typeName }) => !typeName.startsWith("opentelemetry."))
  .flatMap((service) => service.methods);

/** A way to call one method. */
interface Route {
  readonly title: string;
  readonly method: DescMethod;
  /** @returns the error code of the response, or undefined on success */
  call(isJson: boolean, message: Uint8Array): Promise<Code | undefined>;
}

let broker: BrokerProcess;
let token: string;
let peerSecret: string;
let overGrpc: RawConnection;
let overPeer: RawConnection;
beforeAll(async () => {
  const args = [
    ...["--bootstrap", "--peer-port", "0", "--set", "store.kind=memory"],
    // Whatever the messages contain, the broker may connect only to loopback addresses.
    ...["--set", 'hosts.ranges=["127.0.0.0/8"]'],
  ];
  broker = await BrokerProcess.start({ args });
  ({ token } = await broker.admin.createToken({ role: mon.AccessRole.ADMIN }));
  // Once the peer port requires the secret, it replaces its connections.
  const read = (name: string): string => readFileSync(join(broker.dataDir, name), "utf8");
  await vi.waitFor(() => expect(read("identity.json")).toContain("isPeerSecretRequired"), waiting);
  peerSecret = read("peer.secret").trim();
  await reconnect();
});

/** Replaces both connections. The broker closes one that is idle, or misses a ping, while this process builds large messages. */
async function reconnect(): Promise<void> {
  for (const old of [overGrpc, overPeer]) old?.session.destroy();
  overGrpc = await RawConnection.open(broker.grpcUrl);
  overPeer = await RawConnection.open(`http://127.0.0.1:${broker.peerPort}`);
  // Wait for the broker's SETTINGS frame. Without it, a client opens more streams than the broker allows.
  for (const { session } of [overGrpc, overPeer]) await new Promise((resolve) => session.ping(resolve));
}

afterAll(async () => {
  await overGrpc[Symbol.asyncDispose]();
  await overPeer[Symbol.asyncDispose]();
  await broker[Symbol.asyncDispose]();
});

const routes: readonly Route[] = methods.flatMap((method) => {
  const path = `/${method.parent.typeName}/${method.name}`;
  const route = (port: string, call: Route["call"]): Route => ({ title: `${port}${path}`, method, call });
  return [
    route("7400", (isJson, message) => callHttp2(overGrpc, method, path, isJson, message)),
    route("7401", (isJson, message) => callHttp2(overPeer, method, path, isJson, message)),
    route("7480", (isJson, message) => callHttp1(method, path, isJson, message)),
  ];
});

/** Gives server streams a deadline, because some never end. */
function headersOf({ methodKind }: DescMethod): Record<string, string> {
  const deadline = methodKind === "server_streaming" && {
    "grpc-timeout": "100m",
    "connect-timeout-ms": "100",
  };
  return { authorization: `Bearer ${token}`, "mon-peer-secret": peerSecret, ...deadline };
}

async function callHttp2(
  connection: RawConnection,
  method: DescMethod,
  path: string,
  isJson: boolean,
  message: Uint8Array,
): Promise<Code | undefined> {
  const isUnary = method.methodKind === "unary";
  const protocols = ["grpc+", "grpc-web+", isUnary ? "" : "connect+"] as const;
  const protocol = protocols[below(protocols.length)]!;
  const body = protocol === "" ? message : envelope(message);
  const type = `application/${protocol}${isJson ? "json" : "proto"}`;
  const { status, code } = await connection.post(path, type, body, headersOf(method));
  if (status === 0) return Code.Unknown;
  // gRPC status 0 means success.
  return code || undefined;
}

async function callHttp1(
  method: DescMethod,
  path: string,
  isJson: boolean,
  message: Uint8Array,
): Promise<Code | undefined> {
  const isUnary = method.methodKind === "unary";
  const response = await fetch(`${broker.httpUrl}${path}`, {
    method: "POST",
    headers: {
      "content-type": `application/${isUnary ? "" : "connect+"}${isJson ? "json" : "proto"}`,
      ...headersOf(method),
    },
    body: Uint8Array.from(isUnary ? message : envelope(message)),
  });
  const text = await response.text();
  const name = /"code":"(\w+)"/.exec(text)?.[1];
  return name === undefined ? undefined : codes.get(name);
}

const codes = new Map(
  Object.entries(Code).map(([name, code]) => [
    name.replace(/(?<=[a-z])[A-Z]/g, "_$&").toLowerCase(),
    Number(code),
  ]),
);

/** Returns the broker's CPU time in milliseconds, which other load on the machine does not affect. */
function workMs(): number {
  const fields = readFileSync(`/proc/${broker.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  // The fields are user and system time, in hundredths of a second.
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

describe.runIf(isFull)(`whatever a message holds (SEED=${seed})`, () => {
  it("its call is answered, and the answer is no internal error", async () => {
    const unexpected: string[] = [];
    for (const { title, method, call } of routes) {
      const calls = Array.from({ length: 2 * messagesPerMethod }, async (_, i) => {
        const isJson = i % 2 === 0;
        const message = anyBytes(method.input, isJson, below);
        const code = await call(isJson, message);
        if (code === Code.Internal || code === Code.Unknown)
          unexpected.push(`${title}: ${Code[code]} for ${message.toString(isJson ? "utf8" : "hex")}`);
      });
      await Promise.all(calls);
    }
    expect(unexpected).toEqual([]);
    expect(await broker.health.check({})).toMatchObject({ status: 1 });
  });

  it("the work for it is bounded, as long as its lists and maps may be (P6)", async () => {
    const tooMuch: string[] = [];
    const before = broker.residentBytesMax;
    for (const { title, method, call } of routes) {
      if ((await call(false, new Uint8Array(0))) === Code.Unimplemented) continue;
      for (const flood of floodsOf(method.input)) {
        for (const isJson of [false, true]) {
          const message = isJson ? flood.json(floodBytes) : flood.binary(floodBytes);
          await reconnect();
          const startedMs = workMs();
          const code = await call(isJson, message);
          const costMs = workMs() - startedMs;
          // A batch with too many samples is rejected in its outcome, not by an error code. Streams carry only binary batches.
          const isBatch = batches.includes(method.input);
          if (costMs > workMsMax || (code !== Code.ResourceExhausted && !isBatch))
            tooMuch.push(
              `${title} ${flood.path} ${isJson ? "as JSON" : ""}: ${costMs} ms, ${Code[code ?? 0]}`,
            );
        }
      }
    }
    expect(tooMuch).toEqual([]);
    expect((broker.residentBytesMax - before) / 2 ** 20).toBeLessThan(200);
  });
});
