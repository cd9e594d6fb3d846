/*
 * V8 allocates 16 bytes for each field that holds a time or a fraction, in addition to the 8 of the field. With a hundred thousand hosts
 * those allocations dominate the memory, and each one is a cache miss. A row has the same named fields, but keeps them in an array.
 */

import { SequentialMap } from "@mon/base/internal";

/** The position of a row's fields. */
export interface NumberRow {
  numbers: number[];
  at: number;
}

/** Creates a row with the initial values, in an array of its own. */
export type NumberRowClass<Fields> = new () => NumberRow & Fields;

/** Defines a class of rows. A field whose initial value is undefined holds an optional number. Up to 30 booleans share one number. */
export function defineNumberRow<Fields extends { [Name in keyof Fields]: number | boolean | undefined }>(
  initial: Fields,
): NumberRowClass<Fields> {
  // An array that has held a fraction keeps its elements as unboxed doubles.
  const template = [0.5];
  class Row implements NumberRow {
    numbers: number[] = template.slice();
    at = 0;
  }
  let length = 0;
  let flags: { readonly index: number; count: number } | undefined;
  for (const [name, value] of Object.entries<number | boolean | undefined>(initial)) {
    if (typeof value !== "boolean") {
      template[length] = Number(value);
      Object.defineProperty(Row.prototype, name, (value === undefined ? optionalAt : numberAt)(length++));
      continue;
    }
    flags ??= { index: length++, count: 0 };
    template[flags.index] = (flags.count === 0 ? 0 : template[flags.index]!) | (Number(value) << flags.count);
    Object.defineProperty(Row.prototype, name, flagAt(flags.index, 1 << flags.count++));
  }
  // The loop has defined the fields.
  return Row as NumberRowClass<Fields>;
}

function numberAt(index: number): PropertyDescriptor {
  return {
    get(this: NumberRow): number {
      return this.numbers[this.at + index]!;
    },
    set(this: NumberRow, value: number): void {
      this.numbers[this.at + index] = value;
    },
  };
}

function optionalAt(index: number): PropertyDescriptor {
  return {
    get(this: NumberRow): number | undefined {
      const value = this.numbers[this.at + index]!;
      return Number.isNaN(value) ? undefined : value;
    },
    set(this: NumberRow, value: number = Number.NaN): void {
      this.numbers[this.at + index] = value;
    },
  };
}

function flagAt(index: number, mask: number): PropertyDescriptor {
  return {
    get(this: NumberRow): boolean {
      return (this.numbers[this.at + index]! & mask) !== 0;
    },
    set(this: NumberRow, isSet: boolean): void {
      const flags = this.numbers[this.at + index]!;
      this.numbers[this.at + index] = isSet ? flags | mask : flags & ~mask;
    },
  };
}

const rowsPerPage = 256;

/** Rows by key, without an object for each. A caller reads and writes a row by moving one {@link NumberRow} to it. */
export class NumberTable {
  readonly #initial: readonly number[];
  readonly #pages: number[][] = [];
  readonly #keys = new SequentialMap<true>();

  /** @param initial - the numbers of a new row */
  constructor(initial: readonly number[]) {
    this.#initial = initial;
  }

  /** The index of each key's row. The index of a deleted row is reused. */
  get keys(): Pick<SequentialMap<true>, "size" | "indexOf" | "keys" | "forEach"> {
    return this.#keys;
  }

  /** Adds a row for a key that has none. @returns its index */
  add(key: string): number {
    const initial = this.#initial;
    const index = this.#keys.set(key, true);
    if (index === this.#pages.length * rowsPerPage)
      this.#pages.push(new Array<number>(rowsPerPage * initial.length).fill(0.5));
    const page = this.#pages[Math.floor(index / rowsPerPage)]!;
    const at = (index % rowsPerPage) * initial.length;
    for (let i = 0; i < initial.length; i++) page[at + i] = initial[i]!;
    return index;
  }

  delete(key: string): void {
    this.#keys.delete(key);
  }

  /** Moves `row` to the row with an index. */
  move(row: NumberRow, index: number): void {
    row.numbers = this.#pages[Math.floor(index / rowsPerPage)]!;
    row.at = (index % rowsPerPage) * this.#initial.length;
  }
}
