import { writeFile } from "node:fs/promises";
import { KubeConfig } from "@kubernetes/client-node";
import { providerConformance } from "@mon/hostmgr/conformance";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { KubernetesApi } from "../../../../tools/harness/kubernetes-api.ts";
import type { RetryOptions } from "../../src/index.ts";
import { KubernetesProvider } from "../../src/kubernetes.ts";
import { HastyClock } from "../support/hasty-clock.ts";

const options = { signal: new AbortController().signal };

/** Creates a provider as in a pod, which finds the API server in its environment and its credentials in files. */
function providerOf(
  { port, podFolder }: Pick<KubernetesApi, "port" | "podFolder">,
  options: RetryOptions = {},
): KubernetesProvider {
  const kubeConfig = new KubeConfig();
  vi.stubEnv("KUBERNETES_SERVICE_HOST", "127.0.0.1");
  vi.stubEnv("KUBERNETES_SERVICE_PORT", String(port));
  kubeConfig.loadFromCluster(podFolder);
  vi.unstubAllEnvs();
  return new KubernetesProvider({ statefulSet: "mon", kubeConfig, ...options });
}

providerConformance("KubernetesProvider", async () => {
  const api = await KubernetesApi.start(3);
  return {
    providers: [providerOf(api), providerOf(api)],
    count: () => api.pods.length,
    end: () => api[Symbol.asyncDispose](),
  };
});

describe("a StatefulSet", () => {
  let api: KubernetesApi;
  let clock: HastyClock;
  let provider: KubernetesProvider;
  beforeEach(async () => {
    api = await KubernetesApi.start(3);
    clock = new HastyClock(0);
    provider = providerOf(api, { clock });
  });
  afterEach(() => api[Symbol.asyncDispose]());

  it("is scaled from its new size after a conflicting change", async () => {
    let others = 0;
    api.interfere = (request) => {
      if (request.startsWith("PUT") && others++ === 0) api.scale(4);
      return undefined;
    };
    await provider.create({ nodeId: "mon-3", key: "k1-1" }, options);
    const scale = "/statefulsets/mon/scale";
    expect(api.log).toEqual([`GET ${scale} 200`, `PUT ${scale} 409`, `GET ${scale} 200`]);
    expect(api.replicas).toBe(4);
  });

  it("is not scaled after ten conflicting changes", async () => {
    api.interfere = (request) => {
      if (request.startsWith("PUT")) api.scale(3);
      return undefined;
    };
    await expect(provider.create({ nodeId: "mon-3", key: "k1-1" }, options)).rejects.toMatchObject({
      code: "PROVIDER_UNAVAILABLE",
      message: "could not scale mon: 10 attempts conflicted with other changes",
    });
  });

  it("is scaled only by its last pod", async () => {
    expect(await provider.edge(options)).toEqual({ next: "mon-3", last: "mon-2" });
    await expect(provider.create({ nodeId: "mon-4", key: "k" }, options)).rejects.toThrow(
      "cannot start mon-4: mon-3 has to be started first",
    );
    await expect(provider.delete({ nodeId: "mon-1", key: "k" }, options)).rejects.toThrow(
      "cannot remove mon-1: mon-2 has to be removed first",
    );
    await expect(provider.create({ nodeId: "other-3", key: "k" }, options)).rejects.toMatchObject({
      code: "PROVIDER_REFUSED",
    });
    expect(api.replicas).toBe(3);
    api.scale(0);
    expect(await provider.edge(options)).toEqual({ next: "mon-0", last: undefined });
  });

  it("has a pod until the pod has ended", async () => {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    await using slow = await KubernetesApi.start(3, { start: () => {}, stop: () => ended });
    const provider = providerOf(slow);
    await provider.delete({ nodeId: "mon-2", key: "k" }, options);
    expect(await provider.look("mon-2", options)).toBe("present");
    expect(await provider.list(options)).toContain("mon-2");
    end();
    expect(await provider.look("mon-2", options)).toBe("absent");
  });

  it("is requested again after Retry-After when the server is overloaded", async () => {
    let faults = 0;
    api.interfere = () => (faults++ === 0 ? { status: 429, headers: { "retry-after": "7" } } : undefined);
    expect(await provider.look("mon-2", options)).toBe("present");
    expect(clock.waits).toEqual([7_000]);
  });

  it("is requested with the current token, which is read once a minute", async () => {
    expect(await provider.look("mon-2", options)).toBe("present");
    api.token = "second";
    await expect(provider.look("mon-2", options)).rejects.toThrow("status 401");
    await writeFile(api.tokenFile, "second");
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 61_000 });
    try {
      expect(await provider.look("mon-2", options)).toBe("present");
    } finally {
      vi.useRealTimers();
    }
  });

  it("fails when the server does not answer", async () => {
    api.interfere = () => "silence";
    const hasty = providerOf(api, { timeoutMs: 50, attemptsMax: 2, clock });
    await expect(hasty.look("mon-2", options)).rejects.toMatchObject({
      code: "PROVIDER_UNAVAILABLE",
      message: "The operation was aborted due to timeout",
    });
    expect(clock.waits).toEqual([500]);
  });

  it("is cancelled with its signal", async () => {
    const { promise: asked, resolve: ask } = Promise.withResolvers<void>();
    api.interfere = () => {
      ask();
      return "silence";
    };
    const abort = new AbortController();
    const reason = new Error("no longer the leader");
    const looking = expect(provider.look("mon-2", { signal: abort.signal })).rejects.toBe(reason);
    await asked;
    abort.abort(reason);
    await looking;
  });

  it("is not requested from a server with the certificate of another authority", async () => {
    await using other = await KubernetesApi.start(3);
    const deceived = providerOf({ port: api.port, podFolder: other.podFolder }, { clock });
    await expect(deceived.look("mon-2", options)).rejects.toThrow("certificate");
    expect(api.log).toEqual([]);
  });

  it("needs an API server and a name", () => {
    const kubeConfig = new KubeConfig();
    expect(() => new KubernetesProvider({ statefulSet: "mon", kubeConfig })).toThrow("API server");
    kubeConfig.loadFromFile(api.configFile);
    expect(() => new KubernetesProvider({ statefulSet: "mon/scale", kubeConfig })).toThrow("StatefulSet");
  });

  it("is watched again after the server expired the version", async () => {
    const abort = new AbortController();
    let told = 0;
    const watching = provider.watch(() => told++, { signal: abort.signal });
    await expect.poll(() => told).toBeGreaterThan(0);
    api.forget();
    await expect.poll(() => api.log.filter((line) => line === "GET /pods?watch 200").length).toBe(2);
    await expect.poll(() => api.watches).toBe(1);
    const before = told;
    api.scale(4);
    await expect.poll(() => told).toBeGreaterThan(before);
    abort.abort();
    await watching;
    await expect.poll(() => api.watches).toBe(0);
  });
});
