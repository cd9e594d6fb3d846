import type { Data } from "./data.ts";

/** What a step runs against. */
export interface Subject extends Pick<Data, "metric" | "label" | "spareMetric"> {
  readonly httpUrl: string;
  readonly grpcUrl: string;
  readonly isCluster: boolean;
  /** The id of one host of the data. */
  readonly host: string;
  /** The folder of the installed package. */
  readonly installed: string;
  /** A folder for the files of the steps. */
  readonly folder: string;
}

/** A command, a request or a page. */
export interface Step {
  readonly name: string;
  /** Set if its time grows with all stored data, so that it is not held to the interactive limit. */
  readonly isBulk?: boolean | undefined;
  /** @returns its time in milliseconds, if that is less than the time of the call. @throws if it fails */
  run(): Promise<number | undefined>;
}

/** The time after which a step fails. */
export const stepTimeoutMs = 180_000;

/** Replaces `$metric` and the like with the members of a subject, or with further values. */
export function filled(text: string, values: object): string {
  return text.replace(/\$(\w+)/g, (_, name: string) => {
    if (!(name in values)) throw new Error(`$${name} is unknown, because an earlier step has not run`);
    return String(Reflect.get(values, name));
  });
}
