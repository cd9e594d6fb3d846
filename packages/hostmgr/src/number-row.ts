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

/** Defines a class of rows. A field whose initial value is undefined holds an optional number. */
export function defineNumberRow<Fields extends { [Name in keyof Fields]: number | boolean | undefined }>(
  initial: Fields,
): NumberRowClass<Fields> {
  const values: (number | boolean | undefined)[] = Object.values(initial);
  // An array that has held a fraction keeps its elements as unboxed doubles.
  const template = [0.5];
  for (const [index, value] of values.entries()) template[index] = Number(value);
  class Row implements NumberRow {
    numbers: number[] = template.slice();
    at = 0;
  }
  for (const [index, name] of Object.keys(initial).entries())
    Object.defineProperty(Row.prototype, name, accessorsOf(values[index], index));
  // The loop has defined the fields.
  return Row as NumberRowClass<Fields>;
}

function accessorsOf(initial: number | boolean | undefined, index: number): PropertyDescriptor {
  function set(this: NumberRow, value: number): void {
    this.numbers[this.at + index] = value;
  }
  if (typeof initial === "number")
    return {
      get(this: NumberRow): number {
        return this.numbers[this.at + index]!;
      },
      set,
    };
  if (typeof initial === "boolean")
    return {
      get(this: NumberRow): boolean {
        return this.numbers[this.at + index] === 1;
      },
      set(this: NumberRow, value: boolean): void {
        this.numbers[this.at + index] = value ? 1 : 0;
      },
    };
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
