const rowsMin = 8;
/** From this size on, a table grows in small steps, and frees its old array at once. Those arrays would add up to four times its size. */
const largeRows = 4_096;

/** Rows of integers in one array that grows. It replaces an object for each of many hosts, which the garbage collector would have to copy. */
export class NumberTable {
  size = 0;
  readonly #columns: number;
  #cells: Int32Array<ArrayBuffer> = new Int32Array(0);
  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - called before the table grows */
  constructor(columns: number, hold?: (bytes: number) => void) {
    this.#columns = columns;
    this.#hold = hold;
  }

  get memoryBytes(): number {
    return this.#cells.byteLength;
  }

  /** Appends a row, and returns its number. It has zeros, unless {@link size} has been lowered. */
  add(): number {
    if (this.size * this.#columns === this.#cells.length) this.#grow();
    return this.size++;
  }

  get(row: number, column: number): number {
    return this.#cells[row * this.#columns + column]!;
  }

  set(row: number, column: number, value: number): void {
    this.#cells[row * this.#columns + column] = value;
  }

  #grow(): void {
    const rows = this.size < largeRows ? Math.max(rowsMin, 4 * this.size) : this.size + (this.size >> 2);
    this.#hold?.(Int32Array.BYTES_PER_ELEMENT * this.#columns * (rows - this.size));
    if (this.size >= largeRows) {
      this.#cells = new Int32Array(
        this.#cells.buffer.transferToFixedLength(Int32Array.BYTES_PER_ELEMENT * this.#columns * rows),
      );
      return;
    }
    const larger = new Int32Array(this.#columns * rows);
    larger.set(this.#cells);
    this.#cells = larger;
  }
}
