import { compileMatchers, StoreError } from "@mon/store";
import { invalidAt, type PromqlError } from "../errors.ts";
import type { Aggregation, Binary, Call, Expression, Span, ValueType, VectorSelector } from "./expression.ts";
import { isComparison, isSetOperator, operatorText, unwrapped } from "./expression-kind.ts";
import { isUtf8Name } from "./literals.ts";
import { type Signature, signatures } from "./signatures.ts";
import { unknownFunction } from "./syntax-error.ts";

const typeNames: Readonly<Record<ValueType, string>> = {
  scalar: "scalar",
  vector: "instant vector",
  matrix: "range vector",
  string: "string",
};

/** Returns the type of an expression. */
export function typeOf(expression: Expression): ValueType {
  switch (expression.kind) {
    case "number":
      return "scalar";
    case "string":
      return "string";
    case "vectorSelector":
    case "aggregation":
      return "vector";
    case "matrixSelector":
    case "subquery":
      return "matrix";
    case "parentheses":
    case "unary":
      return typeOf(expression.body);
    case "binary":
      return typeOf(expression.left) === "scalar" && typeOf(expression.right) === "scalar"
        ? "scalar"
        : "vector";
    case "call":
      return signatures.get(expression.name)?.returns ?? "vector";
  }
}

/** Checks the argument types of operators, functions and aggregations. @throws {PromqlError} PROMQL_INVALID */
export function checkTypes(text: string, expression: Expression): void {
  new TypeChecker(text).check(expression);
}

class TypeChecker {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Checks an expression and returns its type. Types are computed bottom-up, so that each node is visited once. */
  check(expression: Expression): ValueType {
    switch (expression.kind) {
      case "number":
        return "scalar";
      case "string":
        return "string";
      case "vectorSelector":
        return this.#vectorSelector(expression);
      case "matrixSelector":
        this.#vectorSelector(expression.selector);
        return "matrix";
      case "subquery":
        this.#expect(expression.body, "vector", "subquery is only allowed on instant vector");
        return "matrix";
      case "parentheses":
        return this.check(expression.body);
      case "unary": {
        const type = this.check(expression.body);
        if (type === "scalar" || type === "vector") return type;
        throw this.#error(
          expression,
          `unary expression only allowed on expressions of type scalar or instant vector, got ${typeNames[type]}`,
        );
      }
      case "binary":
        return this.#binary(expression);
      case "aggregation":
        return this.#aggregation(expression);
      case "call":
        return this.#call(expression);
    }
  }

  #error({ start }: Span, message: string): PromqlError {
    return invalidAt(this.#text, start, message);
  }

  #expect(expression: Expression, wanted: ValueType, context: string): void {
    const type = this.check(expression);
    if (type === wanted) return;
    throw this.#error(expression, `${context}: expected type ${typeNames[wanted]}, got ${typeNames[type]}`);
  }

  #vectorSelector(selector: VectorSelector): ValueType {
    try {
      // A selector whose matchers all match the empty string would select every series, so it is rejected.
      const { onHost, onSeries } = compileMatchers(selector.matchers);
      if ([...onHost, ...onSeries].some((condition) => !condition.test(""))) return "vector";
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      throw this.#error(selector, error.message);
    }
    throw this.#error(selector, "vector selector must contain at least one non-empty matcher");
  }

  #binary(binary: Binary): ValueType {
    const { operator, returnsBool, matching, trims } = binary;
    const [left, right] = [this.check(binary.left), this.check(binary.right)];
    if (returnsBool && (trims || !isComparison(operator))) {
      throw this.#error(binary, "bool modifier can only be used on comparison operators");
    }
    for (const type of [left, right]) {
      if (type === "scalar" || type === "vector") continue;
      throw this.#error(binary, "binary expression must contain only scalar and instant vector types");
    }
    if (left === "scalar" && right === "scalar" && trims) {
      throw this.#error(
        binary,
        `operator "${operatorText(binary)}" not allowed between scalars: its left side must be native histograms`,
      );
    }
    if (left === "scalar" && right === "scalar" && isComparison(operator) && !returnsBool) {
      throw this.#error(binary, `comparisons between scalars must use BOOL modifier: write ${operator} bool`);
    }
    if (left === "scalar" || right === "scalar") {
      if (isSetOperator(operator)) {
        throw this.#error(binary, `set operator "${operator}" not allowed in binary scalar expression`);
      }
      if (matching !== undefined) {
        throw this.#error(binary, "vector matching only allowed between instant vectors");
      }
    }
    if (matching?.many !== undefined) {
      if (isSetOperator(operator))
        throw this.#error(binary, `no grouping allowed for "${operator}" operation`);
      const both = matching.on
        ? matching.include.find((label) => matching.labels.includes(label))
        : undefined;
      if (both !== undefined) {
        throw this.#error(binary, `label "${both}" must not occur in ON and GROUP clause at once`);
      }
    }
    return left === "scalar" && right === "scalar" ? "scalar" : "vector";
  }

  #aggregation({ operator, body, parameter }: Aggregation): ValueType {
    if (parameter !== undefined) {
      const wanted = operator === "count_values" ? "string" : "scalar";
      this.#expect(parameter, wanted, `parameter of ${operator}`);
      this.#checkLabelName(parameter);
    }
    this.#expect(body, "vector", `aggregation expression of ${operator}`);
    return "vector";
  }

  #checkLabelName(expression: Expression): void {
    const label = unwrapped(expression);
    if (label.kind === "string" && !isUtf8Name(label.value)) {
      throw this.#error(label, `invalid label name ${this.#text.slice(label.start, label.end)}`);
    }
  }

  #call(call: Call): ValueType {
    const signature = signatures.get(call.name);
    if (signature === undefined) throw unknownFunction(this.#text, { text: call.name, offset: call.start });
    this.#checkCount(call, signature);
    const { parameters, returns } = signature;
    for (const [index, argument] of call.arguments.entries()) {
      this.#expect(argument, parameters[index] ?? parameters.at(-1)!, `call to function "${call.name}"`);
    }
    if (call.name === "histogram_quantiles") this.#checkLabelName(call.arguments[1]!);
    return returns;
  }

  #checkCount(call: Call, { parameters, optional, repeats }: Signature): void {
    const most = parameters.length;
    const least = most - optional;
    const count = call.arguments.length;
    if (count >= least && (count <= most || repeats)) return;
    const bound = least === most && !repeats ? "" : count < least ? "at least " : "at most ";
    const expected = count < least ? least : most;
    throw this.#error(
      call,
      `expected ${bound}${expected} argument(s) in call to "${call.name}", got ${count}`,
    );
  }
}
