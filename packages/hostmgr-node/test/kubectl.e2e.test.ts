import { execFile, spawn } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { KubernetesApi } from "../../../tools/harness/kubernetes-api.ts";

/** Validates the fake API server of the provider's tests with `kubectl`, an independent client. */
describe.runIf(process.env.MON_TEST === "full")("the API server of the tests", () => {
  let api: KubernetesApi;
  let flags: string[];
  beforeEach(async () => {
    api = await KubernetesApi.start(3);
    flags = [`--kubeconfig=${api.configFile}`, `--cache-dir=${path.join(api.podFolder, "cache")}`];
  });
  afterEach(() => api[Symbol.asyncDispose]());

  /**
   * Runs kubectl.
   *
   * @throws with its output if it fails, or with installation advice if it is missing
   */
  async function kubectl(...args: string[]): Promise<string> {
    try {
      const { stdout } = await promisify(execFile)("kubectl", [...flags, ...args]);
      return stdout.trim();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      throw new Error("install kubectl, for example: sudo apt-get install kubernetes-client", {
        cause: error,
      });
    }
  }

  it("works with kubectl scale, get and list", async () => {
    expect(await kubectl("scale", "statefulset/mon", "--replicas=4")).toBe("statefulset.apps/mon scaled");
    expect(api.replicas).toBe(4);
    const read = ["get", "--raw", "/apis/apps/v1/namespaces/monitoring/statefulsets/mon/scale"];
    expect(JSON.parse(await kubectl(...read)).spec).toEqual({ replicas: 4 });
    const pods = await kubectl("get", "pods", "--selector=app=mon", "--output=name");
    expect(pods.split("\n")).toEqual([0, 1, 2, 3].map((ordinal) => `pod/mon-${ordinal}`));
    await expect(kubectl("get", "pod", "mon-7")).rejects.toThrow("NotFound");
  });

  it("compares versions", async () => {
    const scale = ["scale", "statefulset/mon", "--replicas=4"];
    await expect(kubectl(...scale, "--resource-version=1")).rejects.toThrow("resource version");
    let others = 0;
    api.interfere = (request) => {
      if (request.startsWith("PUT") && others++ === 0) api.scale(3);
      return undefined;
    };
    // With a precondition, kubectl updates the version that it has read, and reads again after a conflict.
    await kubectl(...scale, "--current-replicas=3");
    expect(api.log.filter((line) => line.startsWith("PUT")).map((line) => line.slice(-3))).toEqual([
      "409",
      "200",
    ]);
  });

  it("refuses an invalid token", async () => {
    api.token = "another";
    await expect(kubectl("get", "pods")).rejects.toThrow(/logged in|Unauthorized/);
  });

  it("sends changes to kubectl", async () => {
    const watch = spawn("kubectl", [...flags, "get", "pods", "--watch", "--output=name"]);
    let printed = "";
    watch.stdout.on("data", (chunk) => {
      printed += chunk;
    });
    await expect.poll(() => api.watches, { timeout: 60_000 }).toBe(1);
    api.scale(4);
    await expect.poll(() => printed, { timeout: 60_000 }).toContain("pod/mon-3");
    watch.kill();
  });
});
