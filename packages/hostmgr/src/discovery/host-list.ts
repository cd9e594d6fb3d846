import { parseHostAndPort } from "@mon/base/internal";
import type { HostSighting } from "../registry/host.ts";
import { hostIdPattern, hostLabelPattern, hostLabelsMax, hostLabelValueMax } from "./host-syntax.ts";

/** A host in a list. */
export interface ListedHost {
  /** Undefined when the list has only the address. */
  readonly hostId: string | undefined;
  /** host:port of its agent; undefined for a host that only reports. */
  readonly address: string | undefined;
  readonly labels: ReadonlyMap<string, string>;
}

const listedMax = 65_536;
/** Problems that are described; the others are only counted. */
const problemsMax = 100;

/** An invalid part of a list of hosts. */
export interface HostListProblem {
  /** The path in the list, such as `[2, "targets", 0]`; empty if the whole value is not a list. */
  readonly path: readonly (string | number)[];
  readonly expected: string;
  /** The invalid value, cut to a readable length. */
  readonly value: string;
}

export interface HostListReading {
  readonly hosts: readonly ListedHost[];
  /** The first 100 problems. */
  readonly problems: readonly HostListProblem[];
  /** How many problems there are. */
  readonly problemCount: number;
}

/**
 * Reads a list of hosts. An entry is either `{ hostId, address, labels }` with at least a hostId or an address, or `{ targets,
 * labels }` as in the file_sd files of Prometheus. Only the invalid part is skipped: a label, a target or an entry. It never
 * throws.
 *
 * @param value - the parsed file, with numbers and booleans as strings
 * @param refusalOf - refuses addresses that may not be connected to; they are skipped, too
 */
export function readHostList(value: unknown, refusalOf: AddressRefusal = () => undefined): HostListReading {
  const reader = new Reader(refusalOf);
  reader.read(value);
  const { hosts, problems, problemCount } = reader;
  return { hosts, problems, problemCount };
}

/** A problem as one line of text: `[2].targets[0]: expected host:port, got "web-1"`. */
export function hostListProblemText({ path, expected, value }: HostListProblem): string {
  const place = path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("");
  return `${place === "" ? "" : `${place}: `}expected ${expected}, got ${value}`;
}

/** Why a host may not be connected to, independently of DNS; undefined when it may. */
export type AddressRefusal = (host: string) => string | undefined;

type Path = HostListProblem["path"];

class Reader {
  readonly hosts: ListedHost[] = [];
  readonly problems: HostListProblem[] = [];
  problemCount = 0;
  readonly #names = new Set<string>();
  readonly #refusalOf: AddressRefusal;

  constructor(refusalOf: AddressRefusal) {
    this.#refusalOf = refusalOf;
  }

  read(list: unknown): void {
    if (!Array.isArray(list)) this.#refuse([], "a list of hosts", kindOf(list));
    else for (const [i, entry] of list.entries()) this.#add(entry, [i]);
  }

  #add(entry: unknown, path: Path): void {
    const fields = fieldsOf(entry);
    if (fields === undefined) {
      this.#refuse(path, "a mapping", kindOf(entry));
      return;
    }
    const isGroup = fields.has("targets");
    const known = isGroup ? ["targets", "labels"] : ["hostId", "address", "labels"];
    const unknown = [...fields.keys()].find((name) => !known.includes(name));
    if (unknown !== undefined) {
      this.#refuse(path, known.join(", "), shown(unknown));
      return;
    }
    const labels = this.#labelsOf(fields.get("labels"), [...path, "labels"]);
    if (isGroup) this.#addTargets(fields.get("targets"), labels, [...path, "targets"]);
    else this.#addHost(fields.get("hostId"), fields.get("address"), labels, path);
  }

  #addTargets(targets: unknown, labels: ListedHost["labels"], path: Path): void {
    if (isAbsent(targets)) return;
    if (!Array.isArray(targets)) {
      this.#refuse(path, "a list of addresses", kindOf(targets));
      return;
    }
    for (const [i, address] of targets.entries()) {
      if (!isAddress(address)) this.#refuse([...path, i], "host:port", shown(address));
      else if (this.#mayConnect(address, [...path, i]))
        this.#name({ hostId: undefined, address, labels }, [...path, i]);
    }
  }

  #addHost(hostId: unknown, address: unknown, labels: ListedHost["labels"], path: Path): void {
    if (isAbsent(hostId) && isAbsent(address)) this.#refuse(path, "a hostId, an address or targets", "none");
    else if (!isAbsent(hostId) && !(typeof hostId === "string" && hostIdPattern.test(hostId)))
      this.#refuse(
        [...path, "hostId"],
        "1 to 128 of A-Z a-z 0-9 . _ -, the first a letter or digit",
        shown(hostId),
      );
    else if (!isAbsent(address) && !isAddress(address))
      this.#refuse([...path, "address"], "host:port", shown(address));
    else if (isAbsent(address) || this.#mayConnect(address, [...path, "address"]))
      this.#name({ hostId: hostId || undefined, address: address || undefined, labels }, path);
    // The address is not allowed, but the host can still report under its id.
    else if (!isAbsent(hostId)) this.#name({ hostId, address: undefined, labels }, path);
  }

  #mayConnect(address: string, path: Path): boolean {
    const refusal = this.#refusalOf(parseHostAndPort(address)!.host);
    if (refusal === undefined) return true;
    this.#refuse(path, "an address that may be connected to", `${shown(address)}: ${refusal}`);
    return false;
  }

  /** Adds a valid host, unless another entry has its id or address. */
  #name(host: ListedHost, path: Path): void {
    const names = [host.hostId, host.address].filter((name) => name !== undefined);
    const taken = names.find((name) => this.#names.has(name));
    if (taken !== undefined) this.#refuse(path, "each host once", `${taken} twice`);
    else if (this.hosts.length >= listedMax) this.#refuse(path, `at most ${listedMax} hosts`, "more");
    else {
      for (const name of names) this.#names.add(name);
      this.hosts.push(host);
    }
  }

  #labelsOf(value: unknown, path: Path): ReadonlyMap<string, string> {
    const labels = new Map<string, string>();
    if (isAbsent(value)) return labels;
    const fields = fieldsOf(value);
    if (fields === undefined) this.#refuse(path, "a mapping", kindOf(value));
    for (const [name, label] of fields ?? []) {
      // As in Prometheus, a label without a value is ignored.
      if (label === null) continue;
      if (!hostLabelPattern.test(name))
        this.#refuse(path, "names of 1 to 128 of A-Z a-z 0-9 _, the first no digit", shown(name));
      else if (typeof label !== "string" || label.length > hostLabelValueMax)
        this.#refuse([...path, name], `a text of at most ${hostLabelValueMax} characters`, shown(label));
      else if (labels.size >= hostLabelsMax)
        this.#refuse(path, `at most ${hostLabelsMax} labels`, shown(name));
      else labels.set(name, label);
    }
    return labels;
  }

  #refuse(path: Path, expected: string, value: string): void {
    this.problemCount++;
    if (this.problems.length < problemsMax) this.problems.push({ path, expected, value });
  }
}

/** Empty fields count as absent. */
function isAbsent(value: unknown): value is undefined | null | "" {
  return value === undefined || value === null || value === "";
}

function isAddress(value: unknown): value is string {
  return typeof value === "string" && parseHostAndPort(value) !== undefined;
}

function fieldsOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  const isMapping = typeof value === "object" && value !== null && !Array.isArray(value);
  return isMapping ? new Map(Object.entries(value)) : undefined;
}

function kindOf(value: unknown): string {
  if (isAbsent(value)) return "nothing";
  return Array.isArray(value) ? "a list" : typeof value === "object" ? "a mapping" : `a ${typeof value}`;
}

function shown(value: unknown): string {
  return typeof value === "object" || value === undefined
    ? kindOf(value)
    : JSON.stringify(value).slice(0, 64);
}

export interface ListChange {
  /** All hosts of the list, since their labels may have changed. */
  readonly seen: readonly HostSighting[];
  /** Hosts that the list no longer has. */
  readonly gone: readonly ListedHost[];
}

/** The current list. */
export class HostList {
  #hosts: ReadonlyMap<string, ListedHost> = new Map();

  get size(): number {
    return this.#hosts.size;
  }

  /**
   * Replaces the list. O(hosts of both).
   *
   * @param isWhole - false if the list had problems; missing hosts are then kept, because they may be in an invalid entry
   */
  replace(hosts: readonly ListedHost[], atMs: number, isWhole = true): ListChange {
    const before = this.#hosts;
    const after = new Map(hosts.map((host) => [nameOf(host), host]));
    this.#hosts = isWhole ? after : new Map([...before, ...after]);
    return {
      seen: hosts.map((host) => ({ source: "file", ...host, atMs })),
      gone: isWhole ? [...before].filter(([name]) => !after.has(name)).map(([, host]) => host) : [],
    };
  }
}

function nameOf({ hostId, address }: ListedHost): string {
  return hostId ?? `[${address}]`;
}
