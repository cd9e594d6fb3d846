import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createClient, type MonClient } from "@mon/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { BrokerPods } from "../harness/kubernetes/broker-pods.ts";
import { renderChart } from "../harness/kubernetes/chart.ts";
import { type BalancerName, LoadBalancer } from "../harness/kubernetes/load-balancer.ts";
import { makeSecrets, type Secrets } from "../harness/kubernetes/secrets.ts";
import { findProgram } from "../setup.mjs";

const isFull = process.env.MON_TEST === "full";
const balancers = (["haproxy", "nginx"] as const).filter((name) => findProgram(name) !== undefined);

// These tests send requests through the load balancers to brokers that run as the Helm chart defines them.
describe.runIf(findProgram("helm") !== undefined && balancers.length > 0)(
  "the configuration in deploy",
  () => {
    let folder: string;
    let secrets: Secrets;
    let pods: BrokerPods;

    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), "mon-balancer-"));
      secrets = await makeSecrets(path.join(folder, "tls"));
      const replicas = isFull ? 3 : 1;
      const chart = await renderChart(`replicas=${replicas}`, "hostNames={mon.example.org}");
      pods = new BrokerPods(folder, chart, secrets);
      await pods.scale(replicas);
      await pods.untilReady();
    });
    afterAll(async () => {
      await pods[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
    });

    function balance(name: BalancerName): Promise<LoadBalancer> {
      return LoadBalancer.start(
        name,
        pods.network,
        path.join(folder, name),
        path.join(secrets.mon, "ca.pem"),
      );
    }

    /** Creates a client that knows only the load balancer's address, and authenticates with an agent's certificate. */
    async function connect(): Promise<MonClient> {
      const read = (file: string): Promise<string> => readFile(path.join(secrets["mon-agent"], file), "utf8");
      const tls = { ca: await read("ca.pem"), cert: await read("agent.pem"), key: await read("agent.key") };
      const client = createClient({
        brokers: [`https://${pods.network.balancer}:7400`],
        tls,
        preferOwner: false,
      });
      client.start();
      return client;
    }

    function report(client: MonClient, name: string): void {
      client.report({ hostId: "web-1", timestampMs: Date.now(), samples: [{ name, value: 1 }] });
    }

    test.each(balancers)("has %s pass a report on, though brokers are down", async (name) => {
      await using _ = await balance(name);
      const client = await connect();
      report(client, name);
      await client.flush({ signal: AbortSignal.timeout(120_000) });
      expect(client.ledger.reports).toMatchObject({ sent: 1, acked: 1 });
      await client.stop();
    });

    test.runIf(isFull).each(balancers)(
      "loses no report through %s while brokers restart one by one",
      async (name) => {
        await using _ = await balance(name);
        const client = await connect();
        const timer = setInterval(() => report(client, name), 10);
        await pods.upgrade(await renderChart("hostNames={mon.example.org}"));
        clearInterval(timer);
        await client.flush({ signal: AbortSignal.timeout(120_000) });
        const { sent, acked } = client.ledger.reports;
        expect(sent).toBeGreaterThan(100);
        expect(acked).toBe(sent);
        await client.stop();
      },
    );
  },
);
