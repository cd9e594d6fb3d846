/**
 * The files of the systemd services in `/etc/mon`. Both `mon service install` and `monctl tls` prepare them, so these commands work in
 * either order. This subpath is for mon's own programs, and is not part of the API.
 *
 * @packageDocumentation
 */
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";

export type ServiceName = "broker" | "agent";

export const settingsFolder = "/etc/mon";
export const serviceDataDir = "/var/lib/mon";
/** The service's `cluster.peersFile`, relative to the settings. Replacing it needs write access to its folder, so it has its own. */
export const servicePeersFile = "peers/peers.json";

/** Each service's settings file, and its content after a first installation. */
export const serviceSettings: Readonly<
  Record<ServiceName, { readonly file: string; readonly initial: string }>
> = {
  broker: {
    file: `${settingsFolder}/broker.yaml`,
    initial: `# All keys: mon-broker --print-config\ndataDir: ${serviceDataDir}\n`,
  },
  agent: {
    file: `${settingsFolder}/agent.env`,
    initial: "# All variables: mon-agent --help\nMON_AGENT_BROKER=http://127.0.0.1:7400\n",
  },
};

/** The ids of a service's user. */
export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** Returns the path of a service's unit. */
export function unitFileOf(name: ServiceName): string {
  return `/etc/systemd/system/mon-${name}.service`;
}

/** Returns the user of a service, or undefined if the service is not installed with a local user. */
export function accountOf(name: ServiceName, root = "/"): Account | undefined {
  const passwd = join(root, "etc/passwd");
  if (!existsSync(join(root, unitFileOf(name))) || !existsSync(passwd)) return undefined;
  const found = new RegExp(`^mon-${name}:[^:]*:(\\d+):(\\d+):`, "m").exec(readFileSync(passwd, "utf8"));
  return found === null ? undefined : { uid: Number(found[1]), gid: Number(found[2]) };
}

/**
 * Lets a service read the files in `/etc/mon` that its settings name. Files that an operator has given to another user or group are not
 * changed. This needs root.
 *
 * @returns a line for each change, and for each step that is left to the operator
 */
export function prepareServiceFiles(name: ServiceName, account: Account, root = "/"): string[] {
  const at = (path: string): string => join(root, path);
  const { file } = serviceSettings[name];
  if (!existsSync(at(file))) return [];
  const notes: string[] = [];
  if (isOnlyForRoot(at(settingsFolder), 0o077)) {
    // Until now, the folder has protected the data and any secrets in the settings.
    for (const path of [
      serviceSettings.broker.file,
      serviceSettings.agent.file,
      `${settingsFolder}/data`,
    ].map(at))
      if (existsSync(path)) chmodSync(path, statSync(path).mode & 0o770);
    chmodSync(at(settingsFolder), 0o755);
    notes.push(`changed the mode of ${settingsFolder} to 755`);
  }
  if (name === "broker") notes.push(...moveWritablePaths(account, at));
  const named = readFileSync(at(file), "utf8")
    .replace(/(^|\s)#.*/g, "")
    .match(/(?<=[\s"'=[,])\/etc\/mon\/[\w-][\w.-]*(?![\w./*-])/g);
  // systemd itself reads the agent's settings.
  const needed = new Set([...(name === "broker" ? [file] : []), ...(named ?? [])]);
  const granted = [...needed].filter(
    (path) => isOnlyForRoot(at(path), 0o004) && lstatSync(at(path)).isFile(),
  );
  for (const path of granted) {
    chownSync(at(path), 0, account.gid);
    chmodSync(at(path), 0o640);
  }
  if (granted.length > 0) notes.push(`the group mon-${name} can now read ${granted.join(", ")}`);
  const other = accountOf(name === "agent" ? "broker" : "agent", root);
  if (other === undefined) return notes;
  const [agent, broker] = name === "agent" ? [account, other] : [other, account];
  for (const path of [...needed].filter((path) => isOnlyForGroup(at(path), other.gid))) {
    // A file has only one group, so the broker, which is trusted with all keys anyway, reads it as its owner.
    chmodSync(at(path), 0o440);
    chownSync(at(path), broker.uid, agent.gid);
    notes.push(`the user mon-broker and the group mon-agent can now read ${path}`);
  }
  return notes;
}

/** Whether a file has the owner, group and mode that {@link prepareServiceFiles} gives it for one service. */
function isOnlyForGroup(path: string, gid: number): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found?.isFile() === true && found.uid === 0 && found.gid === gid && (found.mode & 0o777) === 0o640;
}

/** `monctl tls` puts the data and the peers file beside the certificates, where the service cannot write. */
function moveWritablePaths({ uid, gid }: Account, at: (path: string) => string): string[] {
  if (!isOnlyForRoot(at(settingsFolder), 0o002)) return [];
  const { file } = serviceSettings.broker;
  const notes: string[] = [];
  const isSet = (key: string, value: string): boolean =>
    readFileSync(at(file), "utf8").includes(`${key}: "${value}"`);
  const change = (key: string, from: string, to: string): void => {
    if (!isSet(key, from)) return;
    writeFileSync(at(file), readFileSync(at(file), "utf8").replace(`${key}: "${from}"`, `${key}: "${to}"`), {
      flush: true,
    });
    notes.push(`set ${key} to ${to} in ${file}`);
  };

  const data = `${settingsFolder}/data`;
  if (!existsSync(at(data))) change("dataDir", data, serviceDataDir);
  else if (isSet("dataDir", data) && isOnlyForRoot(at(data), 0o002))
    notes.push(
      `the service cannot write to ${data}: stop the broker, run mv -T ${data} ${serviceDataDir}, and then mon service install broker`,
    );

  const [formerPeers, peers] = [`${settingsFolder}/peers.json`, `${settingsFolder}/${servicePeersFile}`];
  change("peersFile", formerPeers, peers);
  if (!isSet("peersFile", peers)) return notes;
  mkdirSync(dirname(at(peers)), { recursive: true });
  chownSync(dirname(at(peers)), uid, gid);
  if (existsSync(at(formerPeers))) {
    chownSync(at(formerPeers), uid, gid);
    renameSync(at(formerPeers), at(peers));
  }
  return notes;
}

/** Whether a path belongs to root and its group, and its mode lacks these permission bits. */
function isOnlyForRoot(path: string, permission: number): boolean {
  const found = statSync(path, { throwIfNoEntry: false });
  return found?.uid === 0 && found.gid === 0 && (found.mode & permission) === 0;
}
