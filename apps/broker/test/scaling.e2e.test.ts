import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { MonitorService, QueryService } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { AsyncQueue } from "../../../tools/harness/async-queue.ts";
import type { Exit } from "../../../tools/harness/broker-child.ts";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { type Kubelet, KubernetesApi } from "../../../tools/harness/kubernetes-api.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { LoopbackServer } from "./support/identity-server.ts";
import { Ledger } from "./support/ledger.ts";
import { readLedger, reportOf } from "./support/reports.ts";
import {
  ringOf,
  ScaledBrokers,
  scalesAtOnce,
  scalingFlags,
  scalingOf,
  settled,
} from "./support/scaled-brokers.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
/** Enough hosts that each broker owns some. */
const hosts = Array.from({ length: 40 }, (_, i) => `web-${i}`);
/** The pause between pushes, which keeps the load light. */
const pushEveryMs = 25;

/** Writes reports continuously to any broker that accepts them, and records the acknowledged ones. */
async function writeTo(cluster: BrokerCluster, ledger: Ledger, startMs: number, stop: AbortSignal) {
  for (let number = 0; !stop.aborted; number++) {
    const timestampMs = startMs + number;
    const brokers = [...cluster.brokers.values()];
    const { monitor } = brokers[number % brokers.length]!;
    for (const hostId of hosts) ledger.send(hostId, timestampMs);
    const reports = hosts.map((hostId) =>
      reportOf(hostId, timestampMs, [{ name: "ledger_value", value: Ledger.value(hostId, timestampMs) }]),
    );
    try {
      const { outcome } = await monitor.push({ reports }, { timeoutMs: 5_000 });
      const refused = new Set(outcome!.refusals.map(({ reportIndex }) => reportIndex));
      for (const [i, hostId] of hosts.entries()) if (!refused.has(i)) ledger.ack(hostId, timestampMs);
    } catch {
      // A killed broker does not respond, so nothing was acknowledged.
    }
    await delay(pushEveryMs);
  }
}

/** A store that all brokers share: a change of the ring copies nothing, and takes no time. */
async function sharedStore(): Promise<AsyncDisposable & { readonly flags: readonly string[] }> {
  const deployment = await startDeployment("standalone");
  const flags = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
  return { flags, [Symbol.asyncDispose]: () => deployment[Symbol.asyncDispose]() };
}

/** Connects an idle agent, which stays until its connection is closed. */
function connectAgent(baseUrl: string): Http2SessionManager {
  const sessionManager = new Http2SessionManager(baseUrl);
  const client = createClient(MonitorService, createGrpcTransport({ baseUrl, sessionManager }));
  const outcomes = client.report(new AsyncQueue<{ sequence: number }>())[Symbol.asyncIterator]();
  outcomes.next().catch(() => {});
  return sessionManager;
}

const nothingLost = { lost: 0, wrong: 0, duplicates: 0, phantoms: 0 };

it.runIf(isFull)(
  "a cluster gets a fourth broker while agents need it, its leader killed meanwhile, and loses nothing (P3)",
  async () => {
    await using store = await sharedStore();
    await using temp = await TempDirectory.create();
    await using scaled = new ScaledBrokers(temp);
    await using cluster = await BrokerCluster.start(ids, [...scaled.flags, ...store.flags]);
    await settled(cluster.broker("a"), 3);
    const ledger = new Ledger();
    const startMs = Date.now() - 3_600_000;
    const stop = new AbortController();
    const writing = writeTo(cluster, ledger, startMs, stop.signal);

    const { leaderId } = await cluster.broker("a").admin.getRaftStatus({});
    const followerIds = ids.filter((nodeId) => nodeId !== leaderId);
    const followers = followerIds.map((nodeId) => cluster.broker(nodeId));
    const [follower] = followers;
    const scaling = scalingOf(follower!);
    const agents = followers.flatMap(({ grpcUrl }) =>
      Array.from({ length: 12 }, () => connectAgent(grpcUrl)),
    );
    await vi.waitFor(async () => expect((await scaling.getScaling({})).actions).toHaveLength(1), waiting);
    await cluster.broker(leaderId).kill();
    await cluster.restart(leaderId);
    await settled(follower!, 4);
    const [fourth] = (await ringOf(follower!)).filter((nodeId) => !ids.includes(nodeId));
    const { facts } = (await cluster.memberOf(fourth!, followerIds[0]!))!;
    const newcomer = createGrpcTransport({ baseUrl: `http://${facts!.agentAddress}` });
    const seen = new AbortController();
    const watching = createClient(QueryService, newcomer).watch(
      { name: "ledger_value" },
      { signal: seen.signal },
    );
    // The broker's watch delivers the reports that it stores itself.
    expect((await watching[Symbol.asyncIterator]().next()).value.reports).not.toHaveLength(0);
    seen.abort();

    for (const agent of agents) agent.abort();
    await settled(follower!, 3);
    stop.abort();
    await writing;
    expect(await ringOf(follower!)).toEqual(ids);
    const { decisions, actions } = await scaling.listScalingDecisions({});
    expect(actions.map(({ nodeId, state }) => [nodeId, state])).toEqual([
      [fourth, "gone"],
      [fourth, "active"],
    ]);
    const changes = decisions.filter(({ current, desired }) => current !== desired);
    expect(changes.map(({ reasons, voters }) => [reasons[0], voters])).toEqual([
      ["AsWanted", 3],
      ["AsWanted", 3],
    ]);
    expect(ledger.acked).toBeGreaterThan(1_000);
    expect(ledger.check(await readLedger(follower!.query, startMs))).toEqual(nothingLost);
  },
);

// When each broker has its own store, every ring change copies data, which is slow.
it.runIf(isFull)(
  "a fourth broker gets its part of the data, and gives it back, the leader killed meanwhile (P3)",
  async () => {
    await using temp = await TempDirectory.create();
    await using scaled = new ScaledBrokers(temp);
    await using cluster = await BrokerCluster.start(ids, scaled.flags);
    await cluster.settled(ids);
    const ledger = new Ledger();
    const startMs = Date.now() - 3_600_000;
    const stop = new AbortController();
    const writing = writeTo(cluster, ledger, startMs, stop.signal);

    const { leaderId } = await cluster.broker("a").admin.getRaftStatus({});
    const follower = cluster.broker(ids.find((nodeId) => nodeId !== leaderId)!);
    const scaling = scalingOf(follower);
    await scaling.setBrokers({ brokers: 4 });
    await vi.waitFor(async () => expect((await scaling.getScaling({})).actions).toHaveLength(1), waiting);
    await cluster.broker(leaderId).kill();
    await cluster.restart(leaderId);

    await settled(follower, 4);
    const [fourth] = (await ringOf(follower)).filter((nodeId) => !ids.includes(nodeId));
    expect(await scaled.log(fourth!)).toContain('"msg":"serving"');
    // Wait until the queried broker has the load of every member.
    await vi.waitFor(async () => {
      const { loads } = await scaling.getScaling({});
      const said = loads.filter(({ load }) => load?.cpu !== undefined && load.memory! > 0);
      expect(said.map(({ nodeId }) => nodeId)).toEqual([...ids, fourth]);
    }, waiting);

    // Return to scaling by load, which needs fewer brokers.
    await scaling.setBrokers({ brokers: 0 });
    await settled(follower, 3);
    expect(await ringOf(follower)).toEqual(ids);
    stop.abort();
    await writing;

    const { decisions, actions } = await scaling.listScalingDecisions({});
    expect(actions.map(({ nodeId, state }) => [nodeId, state])).toEqual([
      [fourth, "gone"],
      [fourth, "active"],
    ]);
    expect(decisions.map(({ current, desired }) => desired - current).filter((by) => by !== 0)).toEqual([
      -1, 1,
    ]);
    expect(ledger.acked).toBeGreaterThan(1_000);
    expect(ledger.check(await readLedger(follower.query, startMs))).toEqual(nothingLost);
  },
);

it.runIf(isFull)(
  "a StatefulSet gets a fourth pod, gives it up, and gets it back with its volume, and loses nothing",
  async () => {
    const pods = ["mon-0", "mon-1", "mon-2"];
    const exits: Exit[] = [];
    const kubelet: Kubelet = {
      start: (pod) => {
        if (!pods.includes(pod)) void cluster.add(pod);
      },
      stop: async (pod) => {
        exits.push(await cluster.broker(pod).stop());
        cluster.brokers.delete(pod);
      },
    };
    await using api = await KubernetesApi.start(pods.length, kubelet);
    const flags = scalingFlags({ provider: "kubernetes", "kubernetes.statefulSet": "mon", ...scalesAtOnce });
    await using cluster = await BrokerCluster.start(pods, flags, { env: { KUBECONFIG: api.configFile } });
    await cluster.settled(pods);
    const ledger = new Ledger();
    const startMs = Date.now() - 3_600_000;
    const stop = new AbortController();
    const writing = writeTo(cluster, ledger, startMs, stop.signal);

    const first = cluster.broker("mon-0");
    const scaling = scalingOf(first);
    for (const brokers of [4, 3, 4]) {
      await scaling.setBrokers({ brokers });
      await settled(first, brokers);
      expect(api.pods).toHaveLength(brokers);
    }
    stop.abort();
    await writing;

    expect(exits).toEqual([{ code: 0, signal: null }]);
    expect(await ringOf(first)).toEqual([...pods, "mon-3"]);
    expect(ledger.check(await readLedger(first.query, startMs))).toEqual(nothingLost);
  },
);

it("a StatefulSet of one broker gets a second, which joins the first", async () => {
  const second = Promise.withResolvers<BrokerProcess>();
  const kubelet: Kubelet = {
    start: (pod) => {
      if (pod !== "mon-0") second.resolve(cluster.add(pod));
    },
    stop: async () => {},
  };
  await using api = await KubernetesApi.start(1, kubelet);
  const settings = {
    provider: "kubernetes",
    "kubernetes.statefulSet": "mon",
    ...scalesAtOnce,
    minBrokers: 1,
  };
  const env = { KUBECONFIG: api.configFile };
  await using cluster = await BrokerCluster.start(["mon-0"], scalingFlags(settings), { env });
  await scalingOf(cluster.broker("mon-0")).setBrokers({ brokers: 2 });
  const { members } = await (await second.promise).admin.listMembers({});
  expect(members.map(({ facts }) => facts?.nodeId)).toEqual(["mon-0", "mon-1"]);
  expect(api.pods).toHaveLength(2);
});

it("asks a webhook for brokers, and shows their progress", async () => {
  const made: string[] = [];
  await using service = await LoopbackServer.start("127.0.0.1", 0, async (request, response) => {
    const { action, nodeId } = JSON.parse(await text(request));
    if (action === "create" && !made.includes(nodeId)) made.push(nodeId);
    const answers: Readonly<Record<string, object>> = {
      list: { nodeIds: made },
      look: { state: made.includes(nodeId) ? "present" : "absent" },
    };
    response.end(JSON.stringify(answers[action] ?? {}));
  });
  const scaling = {
    provider: "webhook",
    "webhook.url": `http://127.0.0.1:${service.port}/`,
    "webhook.secret": "a secret that only the two of them have",
    minBrokers: 1,
    everyMs: "100ms",
    pollMs: "100ms",
  };
  await using cluster = await BrokerCluster.start(["a"], scalingFlags(scaling));
  const client = scalingOf(cluster.broker("a"));
  await client.setBrokers({ brokers: 2 });
  await vi.waitFor(async () => {
    const { actions } = await client.getScaling({});
    expect(made).toHaveLength(1);
    expect(actions).toMatchObject([{ nodeId: made[0], isRemoval: false, state: "booting" }]);
  }, waiting);
  const metrics = await (await fetch(`${cluster.broker("a").httpUrl}/metrics`)).text();
  expect(metricValue(metrics, "mon_scaling_desired_brokers")).toBe(2);
  expect(metricValue(metrics, "mon_scaling_actions")).toBe(1);
});

it.runIf(isFull)(
  "a cluster signs the certificates of its new brokers, where they show each other some",
  async () => {
    const authority = new TestAuthority();
    await using temp = await TempDirectory.create();
    await using scaled = new ScaledBrokers(temp);
    const { certificate, key } = authority.issue("spiffe://mon/broker/a");
    const files = {
      certFile: certificate,
      keyFile: key,
      caFile: authority.certificate,
      caKeyFile: authority.key,
    };
    const tls = await Promise.all(
      Object.entries(files).map(async ([name, pem]) => {
        const path = join(temp.path, `${name}.pem`);
        await writeFile(path, pem);
        return ["--set", `cluster.tls.${name}=${path}`];
      }),
    );
    const flags = [...scaled.flags, "--set", "scaling.minBrokers=1", ...tls.flat()];
    await using cluster = await BrokerCluster.start(["a"], flags);
    await scalingOf(cluster.broker("a")).setBrokers({ brokers: 2 });
    await settled(cluster.broker("a"), 2);
  },
);
