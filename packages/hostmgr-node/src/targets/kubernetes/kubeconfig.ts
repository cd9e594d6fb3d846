import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import type { Authorization, Secret } from "@mon/config-file/internal";
import { textOf, yamlValueOf } from "@mon/config-file/internal";
import { list, optional, string, struct, unknown } from "../decode.ts";
import type { ApiEndpoint } from "../json-api.ts";

const pluginTimeoutMs = 60_000;

const decodeCluster = struct({
  server: string,
  "certificate-authority": string,
  "certificate-authority-data": string,
  "insecure-skip-tls-verify": string,
  "tls-server-name": string,
  "proxy-url": string,
});
const decodePlugin = struct({
  apiVersion: string,
  command: string,
  args: list(string),
  env: list(struct({ name: string, value: string })),
});
const decodeUser = struct({
  "client-certificate": string,
  "client-certificate-data": string,
  "client-key": string,
  "client-key-data": string,
  token: string,
  tokenFile: string,
  username: string,
  password: string,
  as: string,
  "as-groups": list(string),
  exec: optional(decodePlugin),
  "auth-provider": unknown,
});
const decodeKubeconfig = struct({
  "current-context": string,
  contexts: list(struct({ name: string, context: struct({ cluster: string, user: string }) })),
  clusters: list(struct({ name: string, cluster: decodeCluster })),
  users: list(struct({ name: string, user: decodeUser })),
});
const decodeCredential = struct({ token: string, clientCertificateData: string, clientKeyData: string });

/** Reads the current context of a kubeconfig file, and runs its credential plugin if it has one. */
export async function readKubeconfig(
  file: string,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<ApiEndpoint> {
  const config = decodeKubeconfig(yamlValueOf(textOf(await readFile(file))));
  const { context } = entryOf(config.contexts, "context", config["current-context"]);
  const { cluster } = entryOf(config.clusters, "cluster", context.cluster);
  const user = context.user === "" ? decodeUser({}) : entryOf(config.users, "user", context.user).user;
  if (user["auth-provider"])
    throw new Error("auth-provider is not supported; use exec, a token or a certificate");
  const folder = path.dirname(file);
  const issued = user.exec && (await runPlugin(user.exec, cluster, { folder, env, signal }));
  const inline = (text: string | undefined): Secret | undefined => (text ? { text } : undefined);
  const inFile = (name: string): Secret | undefined =>
    name ? { file: path.resolve(folder, name) } : undefined;
  const pem = (base64: string, name: string): Secret | undefined =>
    inline(String(Buffer.from(base64, "base64"))) ?? inFile(name);
  const token = inFile(user.tokenFile) ?? inline(user.token || issued?.token);
  const basic: Authorization | undefined = user.username
    ? { username: inline(user.username), password: inline(user.password) }
    : undefined;
  return {
    url: cluster.server,
    http: {
      authorization: token ? { type: "Bearer", credentials: token } : basic,
      tls: {
        ca: pem(cluster["certificate-authority-data"], cluster["certificate-authority"]),
        cert:
          pem(user["client-certificate-data"], user["client-certificate"]) ??
          inline(issued?.clientCertificateData),
        key: pem(user["client-key-data"], user["client-key"]) ?? inline(issued?.clientKeyData),
        serverName: cluster["tls-server-name"] || undefined,
        skipsVerification: /^(true|yes|on)$/i.test(cluster["insecure-skip-tls-verify"]),
      },
      headers: user.as
        ? {
            "impersonate-user": [{ text: user.as }],
            "impersonate-group": user["as-groups"].map((text) => ({ text })),
          }
        : undefined,
      proxy: cluster["proxy-url"] ? { url: cluster["proxy-url"] } : { fromEnvironment: true },
    },
  };
}

function entryOf<Entry extends { name: string }>(
  entries: readonly Entry[],
  kind: string,
  name: string,
): Entry {
  const entry = entries.find((each) => each.name === name);
  if (entry === undefined)
    throw new Error(`the file has no ${kind} named "${name}"; check its current-context`);
  return entry;
}

/** @see https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins */
async function runPlugin(
  { apiVersion, command, args, env: variables }: ReturnType<typeof decodePlugin>,
  cluster: ReturnType<typeof decodeCluster>,
  { folder, env, signal }: { folder: string; env: NodeJS.ProcessEnv; signal: AbortSignal },
): Promise<ReturnType<typeof decodeCredential>> {
  const spec = {
    interactive: false,
    cluster: { server: cluster.server, "certificate-authority-data": cluster["certificate-authority-data"] },
  };
  // The messages of the original errors would show the plugin's arguments and output, which may be secrets.
  const { stdout } = await promisify(execFile)(
    command.includes("/") ? path.resolve(folder, command) : command,
    args,
    {
      env: {
        ...env,
        ...Object.fromEntries(variables.map(({ name, value }) => [name, value])),
        KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: "ExecCredential", spec }),
      },
      timeout: pluginTimeoutMs,
      killSignal: "SIGKILL",
      signal,
    },
  ).catch((error) => {
    throw new Error(
      `the credential plugin ${command} failed with ${error.code ?? error.signal}; run it to see why`,
    );
  });
  try {
    return decodeCredential(JSON.parse(stdout).status);
  } catch {
    throw new Error(`the credential plugin ${command} did not print an ExecCredential`);
  }
}
