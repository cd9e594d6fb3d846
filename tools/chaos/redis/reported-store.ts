import type { ColumnSlice, Fragment, ReadRequest, WriteFate } from "@mon/store";

/** The target of the workload: a store, or a broker in front of one. */
export interface ReportedStore extends AsyncDisposable {
  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
  read(request: ReadRequest): AsyncIterable<ReadSlice>;
  hosts(request: { readonly limit: number }): Promise<readonly { readonly hostId: string }[]>;
  latest(hostIds: readonly string[]): Promise<readonly { readonly lastSeenMs: number }[]>;
  stats(): Promise<{ readonly damage: readonly string[] }>;
}

/** The fields of a read result that are checked. */
export interface ReadSlice extends Pick<ColumnSlice, "missing"> {
  readonly columns: readonly {
    readonly series: { readonly name: string };
    readonly timestampsMs: ArrayLike<number> & Iterable<number>;
    readonly values: ArrayLike<number>;
  }[];
}
